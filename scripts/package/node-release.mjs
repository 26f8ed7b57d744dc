// Chooses the Node binary that the archive and the OS image contain.
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const MAJOR = 26;
/** The end of that version's security updates. */
const END_OF_LIFE = Date.UTC(2029, 4);
const RELEASES = "https://nodejs.org/dist";
const DOWNLOAD_MS = 600_000;
const ARCHITECTURES = ["x64", "arm64"];

class Unreachable extends Error {}

/**
 * Downloads the latest Node 26 for Linux into `directory`, and returns `{ binary, platform }`. If
 * nodejs.org cannot be reached, it calls `warn` and returns the running Node.
 */
export async function chooseNode(directory, architecture, warn, running = process) {
  if (!ARCHITECTURES.includes(architecture)) {
    throw new Error(
      `unknown architecture ${architecture}\n  hint: give --arch x64 or --arch arm64`,
    );
  }
  const platform = `linux-${architecture}`;
  try {
    return { binary: await downloadNode(directory, platform), platform };
  } catch (error) {
    if (!(error instanceof Unreachable)) throw error;
    if (`${running.platform}-${running.arch}` !== platform) {
      throw new Error(`${error.message}\n  hint: without a network, build on ${platform}`);
    }
    const state = isEndOfLife(running.version) ? ", which gets no more security updates" : "";
    warn(`warning: ${error.message}; bundling the running Node ${running.version}${state}`);
    return { binary: running.execPath };
  }
}

async function downloadNode(directory, platform) {
  const checksums = `${RELEASES}/latest-v${MAJOR}.x/SHASUMS256.txt`;
  const line = new RegExp(
    `^([0-9a-f]{64})  (node-(v${MAJOR}\\.\\d+\\.\\d+)-${platform})\\.tar\\.gz$`,
    "m",
  );
  const [, expected, name, version] = line.exec(await download(checksums)) ?? [];
  if (name === undefined) throw new Error(`${checksums} lists no Node ${MAJOR} for ${platform}`);
  const url = `${RELEASES}/${version}/${name}.tar.gz`;
  const content = await download(url);
  if (createHash("sha256").update(content).digest("hex") !== expected) {
    throw new Error(
      `${url} does not have its published checksum\n  hint: try again, or give --node PATH`,
    );
  }
  const file = join(directory, `${name}.tar.gz`);
  await writeFile(file, content);
  const members = [`${name}/bin/node`, `${name}/LICENSE`];
  await promisify(execFile)("tar", ["-xzf", file, "-C", directory, ...members]);
  return join(directory, members[0]);
}

async function download(url) {
  try {
    const response = await fetch(url, { signal: AbortSignal.timeout(DOWNLOAD_MS) });
    if (!response.ok) throw new Error(`HTTP status ${response.status}`);
    return Buffer.from(await response.arrayBuffer());
  } catch (error) {
    throw new Unreachable(`cannot download ${url}: ${(error.cause ?? error).message}`);
  }
}

function isEndOfLife(version) {
  return version.startsWith(`v${MAJOR}.`) && Date.now() >= END_OF_LIFE;
}
