/**
 * Pulls from a loopback docker-registry: `npm run bench`, as root, with podman installed.
 *
 * Each pull is a new process with an empty store, so start-up is included on both sides. Our time
 * also includes syncing the layers to disk. ROUNDS sets the number of rounds (default 5).
 */

import { execFileSync, spawnSync } from "node:child_process";
import { createCipheriv } from "node:crypto";
import { lstatSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { type ImageStore, openImageStore } from "@flotilla/image";
import { createRegistryClient } from "@flotilla/image/registry";
import { canMount } from "@flotilla/test-support/abilities";
import { encodeEnd, encodeHeader, encodePadding } from "../src/tar/writer.js";
import { installed } from "../test/support/host.js";
import { podmanCommand, startRegistry } from "../test/support/peers.js";

const MB = 1e6;
const ROUNDS = Number(process.env["ROUNDS"] ?? 5);
const FILE = { type: "file", mode: 0o644, uid: 0, gid: 0, mtime: 1_700_000_000 } as const;

function* entry(path: string, content: Buffer): Generator<Buffer> {
  yield* [encodeHeader({ ...FILE, path, size: content.length }), content];
  yield encodePadding(content.length);
}

/** Real programs and data: 200 MB of this machine's /usr, in about as many files as Debian's base. */
async function* realisticLayer(): AsyncGenerator<Buffer> {
  const find = ["/usr", "-xdev", "-type", "f", "-size", "-4096k", "-print0"];
  const paths = execFileSync("find", find, { maxBuffer: 2 ** 30 })
    .toString()
    .split("\0");
  const printable = paths.filter((path) => /^[ -~]+$/.test(path)).sort();
  let [bytes, files] = [0, 0];
  for (const path of printable) {
    if (bytes >= 200 * MB) break;
    // Files are skipped as needed to keep the average size near Debian's 30 kB.
    const { size } = lstatSync(path);
    if (size > 30_000 && bytes > files * 30_000 + MB) continue;
    if (size < 30_000 && bytes < files * 30_000 - MB) continue;
    [bytes, files] = [bytes + size, files + 1];
    yield* entry(path.slice(1), readFileSync(path));
  }
  yield encodeEnd();
  console.log(`layer: ${Math.round(bytes / MB)} MB in ${files} files`);
}

/** 500 MB that do not compress, in 5,000 files. */
async function* randomLayer(index: number): AsyncGenerator<Buffer> {
  const random = createCipheriv("aes-128-ctr", Buffer.alloc(16, index), Buffer.alloc(16));
  const zeros = Buffer.alloc(100_000);
  for (let i = 0; i < 5_000; i++) yield* entry(`${index}/${i % 100}/${i}`, random.update(zeros));
  yield encodeEnd();
}

async function publish(
  store: ImageStore,
  reference: string,
  tars: AsyncIterable<Buffer>[],
): Promise<void> {
  const layers = await Promise.all(tars.map((tar) => store.createLayer(tar)));
  const { digest } = await store.createImage({ layers });
  const client = createRegistryClient();
  const repository = client.repository(reference);
  await store.push(digest, repository, { tag: repository.reference });
  await client.close();
  await store.prune();
}

/** Runs a program on a synced disk. Returns its wall time and CPU time in seconds, with children. */
function measure(command: string[]): { wall: number; cpu: number; output: string } {
  execFileSync("sync");
  const script = 'TIMEFORMAT="%R %U %S"; time "$@"';
  const { status, stdout, stderr } = spawnSync("bash", ["-c", script, "-", ...command], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`${command.join(" ")} failed: ${stderr}`);
  const [wall, user, system] = stderr.trim().split("\n").at(-1)!.split(" ").map(Number);
  return { wall: wall!, cpu: user! + system!, output: stdout };
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

async function main(work: string, host: string): Promise<void> {
  // Nothing is deleted between rounds: ext4 is slow to reuse inodes that were freed recently.
  const target = (): string => mkdtempSync(join(work, "target-"));
  const ours = (image: string) =>
    measure([process.execPath, "bench/pull-once.mjs", target(), image]);
  const podman = (image: string) =>
    measure(["unshare", ...podmanCommand(target(), "pull", "-q", "--tls-verify=false", image)]);
  await using store = await openImageStore({ directory: join(work, "source") });

  const base = `${host}/base:1`;
  await publish(store, base, [realisticLayer()]);
  const rounds = Array.from({ length: ROUNDS }, () => ({ ours: ours(base), podman: podman(base) }));
  for (const [key, note] of [["wall", "; target 0.6"] as const, ["cpu", ""] as const]) {
    const a = median(rounds.map((round) => round.ours[key]));
    const b = median(rounds.map((round) => round.podman[key]));
    const times = `${a.toFixed(2)} s, podman ${b.toFixed(2)} s`;
    console.log(`200 MB pull, ${key}: ${times} (ratio ${(a / b).toFixed(2)}${note})`);
  }

  const large = `${host}/large:1`;
  await publish(store, large, [0, 1, 2, 3].map(randomLayer));
  const { wall, cpu, output } = ours(large);
  const { addedBytes, longestStallMs } = JSON.parse(output);
  console.log(`2 GB pull: ${wall.toFixed(1)} s, ${cpu.toFixed(1)} s of CPU`);
  console.log(`2 GB pull, added memory: ${Math.round(addedBytes / MB)} MB (target 150)`);
  console.log(`2 GB pull, longest stall of the calling thread: ${Math.round(longestStallMs)} ms`);
}

if (canMount && installed("podman", "docker-registry")) {
  console.log(`${cpus().length} x ${cpus()[0]?.model}, Node.js ${process.version}`);
  const work = mkdtempSync(join(tmpdir(), "flotilla-bench-"));
  const registry = await startRegistry(join(work, "registry"));
  try {
    await main(work, registry.host);
  } finally {
    await registry.stop();
    rmSync(work, { recursive: true, force: true });
  }
} else {
  console.log("skipped: this benchmark needs root, podman and docker-registry");
}
