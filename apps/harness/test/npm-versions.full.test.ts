// Runs the documented commands on a small package that, like Flotilla, is built by its `prepare` script.
// `npm run package:check -- --npm=12` runs them on Flotilla itself, which takes minutes.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { installCommands, pathWithNpm } from "../../../scripts/package/documented-commands.mjs";
import { installedBuilds } from "../../../scripts/tested-programs.mjs";
import { temporaryDirectory } from "./support.js";

const run = promisify(execFile);
const PAGES = ["README.md", "docs/start/install.md"];
const WORKFLOWS = ["examples/ci/github.yml", "examples/ci/gitlab.yml"];
const PROGRAM = "#!/bin/sh\necho built\n";
/** Like scripts/package/prepare.mjs, it undoes the link to their clone that npm 10 and 11 leave. */
const PREPARE = `cp source tool
own=$npm_config_global_prefix/lib/node_modules/tool
if [ -z "$_PACOTE_NO_PREPARE_" ] && [ -L "$own" ]; then rm "$own" && mkdir "$own"; fi`;

const NPMS = [
  { version: "of this machine", PATH: process.env["PATH"] },
  ...installedBuilds("npm").map(({ version }) => ({
    version,
    PATH: pathWithNpm(version.split(".")[0]),
  })),
];

/** Returns the package as a git repository, and as a file on a web server. */
async function publish(directory: string) {
  const cwd = join(directory, "package");
  mkdirSync(cwd);
  const scripts = { prepare: PREPARE };
  const manifest = { name: "tool", version: "1.0.0", bin: "tool", files: ["tool"], scripts };
  writeFileSync(join(cwd, "package.json"), JSON.stringify(manifest));
  writeFileSync(join(cwd, "source"), PROGRAM, { mode: 0o755 });
  const commit = "git -c user.name=test -c user.email=test@example.com commit -qm tool";
  const pack = "cp source tool && tar -czf ../tool.tgz -C .. --exclude=.git package";
  await run("sh", ["-c", `git init -q && git add . && ${commit} && ${pack}`], { cwd });
  const file = readFileSync(join(directory, "tool.tgz"));
  const server = createServer((_, response) => response.end(file)).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close());
  return { git: `git+file://${cwd}`, file: `http://127.0.0.1:${server.address().port}/tool.tgz` };
}

describe.each(NPMS)("npm $version", { timeout: 600_000 }, ({ PATH }) => {
  it.each([
    ["the manual", "git", PAGES],
    ["the CI examples", "git", WORKFLOWS],
    ["the CI examples", "file", WORKFLOWS],
  ])("runs the commands of %s with a %s URL", async (_, kind, files) => {
    const cwd = temporaryDirectory();
    const url = (await publish(cwd))[kind];
    const commands = files.map((file) => installCommands(file, url));
    expect(commands.map(({ length }) => length)).not.toContain(0);
    const env = {
      PATH,
      HOME: cwd,
      npm_config_registry: "http://127.0.0.1:1",
      npm_config_audit: "false",
      npm_config_update_notifier: "false",
    };
    const distinct = new Map(commands.flat().map((words) => [words.join(), words]));
    for (const [index, words] of [...distinct.values()].entries()) {
      const prefix = join(cwd, `prefix-${index}`);
      await run("npm", [...words, "--prefix", prefix], { cwd, env });
      expect((await run(join(prefix, "bin/tool"))).stdout).toBe("built\n");
    }
  });
});
