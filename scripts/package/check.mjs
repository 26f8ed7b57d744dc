// `npm run package:check [-- --npm=MAJOR WAY…]`: installs Flotilla in each supported way and runs a unit with it.
// A library's name, or `examples` for all, runs the examples from its tarball instead. The default is everything.
// The git installations and the checkout use the last commit, need the npm registry and take minutes.
// `--npm` runs them with a version from tested-programs.mjs, in place of the installed npm.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs, promisify } from "node:util";
import { freePorts, waitFor } from "../../packages/test-support/dist/index.js";
import { buildTestArchive } from "./archives.mjs";
import { pathWithNpm } from "./documented-commands.mjs";
import { checkExamples } from "./examples.mjs";
import { installPackage, withoutNpmSettings } from "./install.mjs";
import { LIBRARIES } from "./libraries.mjs";
import { ROOT } from "./stage.mjs";

const run = promisify(execFile);
const { values, positionals } = parseArgs({
  options: { npm: { type: "string" } },
  allowPositionals: true,
});
if (values.npm !== undefined) {
  const path = pathWithNpm(values.npm);
  const installer = join(ROOT, "scripts/install-tested-programs.mjs");
  await run(process.execPath, [installer, "npm", "node"]);
  process.env.PATH = path;
}
const env = withoutNpmSettings(process.env);
const url = `git+${pathToFileURL(ROOT)}`;

/** Each installs into a directory, and returns the PATH on which the commands must work. */
const WAYS = {
  async tarball(directory) {
    return [(await installPackage(directory)).bin, env.PATH];
  },
  async archive(directory) {
    const archive = await buildTestArchive(directory);
    await run("tar", ["-xzf", archive, "-C", directory, "--strip-components=1"]);
    return [join(directory, "bin"), await toolsWithoutNode(directory)];
  },
  async git(directory) {
    await writeFile(join(directory, "package.json"), "{}");
    await run("npm", ["install", "--allow-git=all", url], { cwd: directory, env });
    return [join(directory, "node_modules/.bin"), env.PATH];
  },
  async "git-global"(directory) {
    const [command] = /^npm install -g .*/m.exec(await readFile(join(ROOT, "README.md"), "utf8"));
    await run("sh", ["-c", command], { cwd: ROOT, env: { ...env, npm_config_prefix: directory } });
    return [join(directory, "bin"), env.PATH];
  },
  /** The README's first two commands, with one package's tests in place of all. */
  async checkout(directory) {
    const options = { cwd: join(directory, "flotilla"), env, maxBuffer: 2 ** 26 };
    await run("git", ["clone", "--quiet", ROOT, options.cwd]);
    await run("npm", ["install"], options);
    await run("npm", ["start", "--", "--once"], options);
    await run("npm", ["test", "--", "packages/internal"], options);
    return [join(options.cwd, "bin"), env.PATH];
  },
};

async function toolsWithoutNode(directory) {
  const tools = join(directory, "tools");
  await mkdir(tools);
  for (const name of ["dirname", "readlink", "perl"]) {
    const candidates = env.PATH.split(delimiter).map((folder) => join(folder, name));
    await symlink(candidates.find(existsSync), join(tools, name));
  }
  return tools;
}

async function runUnit(directory, path) {
  const data = join(directory, "data");
  const endpoint = `unix://${data}/api.sock`;
  const options = { cwd: directory, env: { PATH: path, FLOTILLA_ENDPOINT: endpoint } };
  const [client, peer, api] = await freePorts(3);
  const listen = Object.entries({ client, peer, api }).map(
    ([name, port]) => `--listen-${name}=127.0.0.1:${port}`,
  );
  const flags = [`--data-dir=${data}`, "--listen-dns=off", "--machine-ttl=30", ...listen];
  const daemon = spawn("flotillad", flags, { ...options, env: { PATH: path }, stdio: "ignore" });
  await once(daemon, "spawn");
  const exited = once(daemon, "exit");
  try {
    const out = join(directory, "out");
    const unit = `[Service]\nExecStart=/bin/sh -c 'echo ran > ${out}; exec /bin/sleep 600'\n`;
    await writeFile(join(directory, "check.service"), unit);
    await waitFor("the daemon", () => run("flotilla", ["list-units"], options));
    await run("flotilla", ["start", "check.service"], options);
    assert.equal(
      await waitFor("the unit", async () => (await readFile(out, "utf8")) || null),
      "ran\n",
    );
    // Images use a child process, a worker thread and a Perl helper, which the package must contain.
    if (process.getuid() === 0) await buildImage(directory, options);
  } finally {
    daemon.kill();
    await exited;
  }
}

async function buildImage(directory, options) {
  const context = join(directory, "context");
  await mkdir(context);
  await writeFile(join(context, "Dockerfile"), "FROM scratch\nCOPY Dockerfile /\n");
  await run("flotilla", ["image", "build", "-t", "localhost/check", context], options);
  assert.match((await run("flotilla", ["image", "ls"], options)).stdout, /localhost\/check/);
}

async function inDirectory(check) {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-install-"));
  try {
    return await check(directory);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

const all = [...Object.keys(WAYS), ...LIBRARIES];
const given = positionals.flatMap((name) => (name === "examples" ? LIBRARIES : name));
const chosen = given.length > 0 ? given : all;
for (const name of chosen)
  assert(all.includes(name), `unknown way ${name}; choose from examples, ${all.join(", ")}`);
for (const name of chosen.filter((one) => one in WAYS)) {
  await inDirectory(async (directory) =>
    runUnit(directory, (await WAYS[name](directory)).join(delimiter)),
  );
  console.log(`${name}: ok with npm ${(await run("npm", ["--version"], { env })).stdout.trim()}`);
}
const libraries = chosen.filter((one) => LIBRARIES.includes(one));
if (libraries.length > 0) {
  const failed = await inDirectory((directory) => checkExamples(directory, libraries));
  if (failed.length > 0) process.exitCode = 1;
}
