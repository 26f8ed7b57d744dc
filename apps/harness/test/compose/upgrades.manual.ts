import { loadavg } from "node:os";
import { it } from "vitest";
import { startNetworkCluster } from "../network/cluster.js";
import { shellProject } from "./project.js";
import { script } from "./test-project.js";

const { MIB = "2048", ROUNDS = "3" } = process.env;
const FILES = 64;

const median = (values: number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1];

/** The service writes the time ten times a second, so the longest gap is the pause that it saw. */
const model = (snapshots: boolean, version: number) => ({
  services: {
    db: script("while :; do cut -d' ' -f1 /proc/uptime >>/data/clock; sleep 0.1; done", {
      volumes: ["data:/data"],
      healthcheck: { test: "test -e /data/clock", start_period: "1m", start_interval: "200ms" },
    }),
    web: script("exec sleep 1000", { environment: { V: `${version}` } }),
  },
  volumes: { data: { "x-flotilla": { snapshots } } },
});

it("measures the pause of a checkpoint and the start of a copy", {
  timeout: 3_600_000,
}, async () => {
  await using cluster = await startNetworkCluster({ machines: 1 });
  await cluster.buildBusybox();
  for (const [name, snapshots] of [
    ["btrfs", true],
    ["plain", false],
  ] as const) {
    const app = shellProject(cluster, name, model(snapshots, 0));
    const inDb = (text: string) => app.ok(`flotilla compose exec -T db sh -c '${text}'`);
    const timed = async (project: string, options = ""): Promise<number> => {
      const began = performance.now();
      await app.ok(`flotilla compose -p ${project} up ${options}`);
      const ms = performance.now() - began;
      await app.ok(`flotilla compose -p ${project} down -v`);
      return Math.round(ms);
    };
    await app.ok("flotilla compose up");
    await inDb(`head -c ${(Number(MIB) * 2 ** 20) / FILES} /dev/urandom >/data/1`);
    await inDb(`for i in $(seq 2 ${FILES}); do dd bs=1M if=/data/1 of=/data/$i conv=fsync; done`);
    const results = { reportedPauseMs: [], observedGapMs: [], emptyMs: [], copyMs: [] };
    for (let round = 1; round <= Number(ROUNDS); round++) {
      await inDb(": >/data/clock");
      app.write({ ...model(snapshots, round), "x-flotilla": { checkpoints: 1 } });
      await app.ok("flotilla compose up --checkpoint");
      const times = (await inDb("cat /data/clock")).trim().split("\n").map(Number);
      const gaps = times.slice(1).map((time, index) => time - times[index]);
      results.observedGapMs.push(Math.round(Math.max(...gaps) * 1_000));
      const revisions = await cluster.api.projects.revisions(name);
      results.reportedPauseMs.push(revisions.findLast((one) => one.checkpoint).checkpoint.pausedMs);
      results.emptyMs.push(await timed(`empty-${name}-${round}`));
      results.copyMs.push(await timed(`copy-${name}-${round}`, `--from ${name}`));
    }
    const rows = Object.entries(results).map(
      ([key, all]) => `  ${key}: ${median(all)} (${all.join(", ")})`,
    );
    console.log([`${name}, ${MIB} MiB, load ${loadavg()[0].toFixed(1)}`, ...rows].join("\n"));
    await app.ok("flotilla compose down -v");
  }
});
