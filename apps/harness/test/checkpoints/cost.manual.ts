// `npm run bench:checkpoints -w @flotilla/harness`. It needs an idle machine, and three times MIB in /tmp.
import { execFileSync } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { startNetworkCluster } from "../network/cluster.js";

const { MIB = "5120", FILES = "20000", ROUNDS = "3" } = process.env;
const [BYTES, COUNT] = [Number(MIB) * 2 ** 20, Number(FILES)];
const FILE_BYTES = Math.round(BYTES / COUNT);

const median = (values: number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1];
const sh = (text: string): string => execFileSync("sh", ["-ec", text], { encoding: "utf8" });

/** The service notes the time fifty times a second. Each gap is a wait for its clients: a freeze, or its replacement. */
const model = (version: number) => ({
  services: {
    app: script("while :; do cut -d' ' -f1 /proc/uptime >>/data/clock; usleep 20000; done", {
      environment: { V: `${version}` },
      volumes: ["data:/data"],
    }),
  },
  volumes: { data: {} },
  // No round includes the deletion of an earlier checkpoint.
  "x-flotilla": { checkpoints: 10 },
});
const GAP_MS_MIN = 150;

/** Returns the bytes that were written to the block device of a path, by any process. */
function writtenBytes(path: string): number {
  sh(`sync -f ${path}`);
  const { dev } = statSync(path);
  const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)];
  const sectors = readFileSync(`/sys/dev/block/${major}:${minor}/stat`, "utf8")
    .trim()
    .split(/\s+/)[6];
  return Number(sectors) * 512;
}

it("measures checkpoints after a change to 1% of the files", { timeout: 3_600_000 }, async () => {
  await using cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
  await cluster.loadBusybox();
  const [machine] = cluster.machines;
  const app = shellProject(cluster, "cost", model(0));
  await app.ok("flotilla compose up");
  const [{ id }] = await cluster.api.volumes.list();
  const volume = `${machine.data}/volumes/cost_data/${id}`;
  const usedBytes = () => Number.parseInt(sh(`du -sB1 ${machine.data}/checkpoints || echo 0`), 10);

  // A hundred directories, of which each round rewrites one.
  const fill = (directory: number) =>
    sh(`mkdir -p ${volume}/${directory}; cd ${volume}/${directory}
      head -c ${(COUNT / 100) * FILE_BYTES} /dev/urandom | split -a4 -b ${FILE_BYTES}`);
  for (let directory = 0; directory < 100; directory++) fill(directory);

  let version = 0;
  async function update(option: string) {
    // Files that have changed in the last two seconds are copied twice.
    await sleep(3_000);
    const before = { written: writtenBytes(volume), used: usedBytes() };
    sh(`: >${volume}/clock`);
    app.write(model(++version));
    const began = performance.now();
    await app.ok(`flotilla compose up ${option}`);
    const upMs = performance.now() - began;

    const times = readFileSync(`${volume}/clock`, "utf8").trim().split("\n").map(Number);
    const gaps = times.slice(1).map((time, index) => (time - times[index]) * 1_000);
    const revisions = await cluster.api.projects.revisions("cost");
    return {
      waitMs: gaps.filter((ms) => ms > GAP_MS_MIN).reduce((sum, ms) => sum + ms, 0),
      frozenMs: revisions.at(-2).checkpoint?.pausedMs ?? 0,
      upMs,
      writtenMiB: (writtenBytes(volume) - before.written) / 2 ** 20,
      addedMiB: (usedBytes() - before.used) / 2 ** 20,
    };
  }

  const runs = { first: [await update("--checkpoint")], next: [], none: [] };
  for (let round = 0; round < Number(ROUNDS); round++) {
    runs.none.push(await update("--no-checkpoint"));
    fill(round);
    runs.next.push(await update("--checkpoint"));
  }

  const type = sh(`findmnt -no FSTYPE -T ${volume}`).trim();
  console.log(`${type}, ${MIB} MiB in ${FILES} files, load ${loadavg()[0].toFixed(1)}`);
  for (const [name, results] of Object.entries(runs)) {
    const figures = Object.keys(results[0]).map((key) => {
      const all = results.map((result) => Math.round(result[key]));
      return `${key} ${median(all)} (${all.join(", ")})`;
    });
    console.log(`${name}: ${figures.join("; ")}`);
  }
  await app.ok("flotilla compose down -v");
});
