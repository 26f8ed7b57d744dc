// The two forms in which Flotilla is shipped. Both expect the workspaces to be built.
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { chooseNode } from "./node-release.mjs";
import { manifestOf, ROOT, stagePackage } from "./stage.mjs";

const run = promisify(execFile);

/** Writes the npm package `flotilla-VERSION.tgz`, which has no dependencies. Returns its path. */
export function buildTarball(outputDirectory) {
  const file = resolve(outputDirectory, `flotilla-${manifestOf(ROOT).version}.tgz`);
  return pack(file, "package", async (directory) => stagePackage(directory));
}

/**
 * Writes `flotilla-VERSION-linux-ARCH.tar.gz`, which includes the Node binary `node` and unpacks into
 * a prefix such as /usr/local. Returns its path. Without `platform`, the binary is run to learn it.
 */
export async function buildArchive(outputDirectory, node, { platform, withLicense = true } = {}) {
  const binary = await realpath(node);
  const { version, bin } = manifestOf(ROOT);
  const name = `flotilla-${version}-${platform ?? (await platformOf(binary))}`;
  return pack(resolve(outputDirectory, `${name}.tar.gz`), name, async (directory) => {
    const library = join(directory, "lib/flotilla");
    stagePackage(library);
    await copyFile(binary, join(library, "node"));
    const license = withLicense ? await readFile(licenseOf(binary)) : "";
    await writeFile(join(library, "LICENSE.node"), license);
    // Unpacking this archive over an installation must clear what the set-up has noted there.
    await writeFile(join(library, "installed-release"), "");
    await mkdir(join(directory, "bin"));
    const { allocatorExports } = await import("../../apps/node/dist/allocator.js");
    for (const [command, script] of Object.entries(bin)) {
      const text = launcher(script, command === "flotillad" ? allocatorExports() : "");
      await writeFile(join(directory, "bin", command), text, { mode: 0o755 });
    }
  });
}

/** Like `buildArchive`, with the running Node. Its licence file is empty, so do not distribute it. */
export function buildTestArchive(outputDirectory) {
  return buildArchive(outputDirectory, process.execPath, { withLicense: false });
}

/** Like `buildArchive`, with the Node 26 that `chooseNode` downloads. */
export async function buildArchiveWithLatestNode(outputDirectory, architecture) {
  const scratch = await mkdtemp(join(tmpdir(), "flotilla-node-"));
  try {
    const { binary, platform } = await chooseNode(scratch, architecture, console.warn);
    return await buildArchive(outputDirectory, binary, { platform });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}

function launcher(script, variables) {
  return `#!/bin/sh
${variables}library=$(dirname "$(readlink -f "$0")")/../lib/flotilla
exec "$library/node" "$library/${script}" "$@"
`;
}

async function platformOf(binary) {
  const facts = "[process.platform, process.arch, process.config.variables.node_shared].join()";
  const [platform, architecture, shared] = (await run(binary, ["-p", facts])).stdout.split(",");
  if (shared.trim() === "true") {
    throw new Error(
      `${binary} needs this machine's libnode\n  hint: give a build from nodejs.org with --node PATH`,
    );
  }
  return `${platform}-${architecture}`;
}

function licenseOf(binary) {
  const prefix = dirname(dirname(binary));
  const candidates = ["LICENSE", "share/doc/nodejs/LICENSE", "share/doc/node/LICENSE"];
  const found = candidates.map((file) => join(prefix, file)).find((file) => existsSync(file));
  if (found !== undefined) return found;
  throw new Error(
    `cannot find Node's LICENSE in ${prefix}\n  hint: give a build from nodejs.org with --node PATH`,
  );
}

/** Archives what `fill` puts into the directory `top`. Needs GNU tar. */
async function pack(file, top, fill) {
  const scratch = await mkdtemp(join(tmpdir(), `${basename(file)}-`));
  try {
    await fill(join(scratch, top));
    await mkdir(dirname(file), { recursive: true });
    const owner = ["--owner=0", "--group=0", "--numeric-owner", "--mode=u+rw,go=rX"];
    await run("tar", ["-czf", file, "--sort=name", ...owner, "-C", scratch, top]);
    return file;
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
