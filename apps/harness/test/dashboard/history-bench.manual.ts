// The cost of the history on a machine with 100 containers: CPU, disk, and the time of a query.
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { BUSYBOX, startNetworkCluster } from "../network/cluster.js";

const CONTAINERS = 100;
const VOLUMES = 20;
const MINUTE_MS = 60_000;
const WEEK = 7 * 24 * 60;
/** At the default interval, the cost would be lost in the noise of the idle daemon. */
const FAST_SECONDS = 2;
const MEASURED_MS = 40_000;

/** The CPU time of a machine's flotillad and of its children that have exited, in milliseconds. */
function cpuMs({ daemon }) {
  const pid = readFileSync(`/proc/${daemon.pid}/task/${daemon.pid}/children`, "utf8").trim();
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1].split(" ");
  return 10 * fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0);
}

async function cpuDuring(machine, work) {
  const before = cpuMs(machine);
  await work();
  return cpuMs(machine) - before;
}

/** Repeats the machine's last line for a week, with the figures of busy containers. */
function writeWeek(directory) {
  const lines = readFileSync(join(directory, readdirSync(directory).sort().at(-1)), "utf8");
  const [, subjects, ...rows] = JSON.parse(lines.split("\n")[0]);
  expect(rows).toHaveLength(CONTAINERS + 1);
  const busy = rows.map(([id]) => [id, 1_500, 4_000_000, 50_000_000, 0, 0]);
  const first = Date.now() - (WEEK + 10) * MINUTE_MS;
  for (let minute = 0; minute < WEEK; minute += 80) {
    const text = Array.from({ length: 80 }, (_, i) =>
      JSON.stringify([first + (minute + i) * MINUTE_MS, i === 0 ? subjects : {}, ...busy]),
    );
    writeFileSync(join(directory, `${first + minute * MINUTE_MS}.jsonl`), `${text.join("\n")}\n`);
  }
}

it("measures the history", { timeout: 1_800_000 }, async () => {
  await using cluster = await startNetworkCluster({ machines: 1 });
  const [machine] = cluster.machines;
  await cluster.buildBusybox();
  for (let i = 0; i < CONTAINERS; i++) {
    const volume = i < VOLUMES ? `Volume=data${i}:/data\n` : "";
    const content = `[Container]\nImage=${BUSYBOX}\nExec=sleep 9999\nNetwork=none\nStopSignal=KILL\n${volume}`;
    await cluster.api.put(`app-service${i}.service`, { content, desired: "launched" });
  }
  const areActive = async () =>
    (await cluster.api.states()).filter(({ active }) => active === "active").length === CONTAINERS;
  await waitFor("the containers", areActive, { timeoutMs: 600_000, intervalMs: 1_000 });

  const spent = [];
  for (const seconds of [0, FAST_SECONDS]) {
    await machine.restartDaemon("SIGUSR2", `--history-interval=${seconds}`);
    await sleep(15_000);
    spent.push(await cpuDuring(machine, () => sleep(MEASURED_MS)));
  }
  const sampleMs = (spent[1] - spent[0]) / (MEASURED_MS / 1_000 / FAST_SECONDS);
  await machine.restartDaemon("SIGUSR2", "--history-interval=0");
  await sleep(10_000);
  const sizesMs = await cpuDuring(machine, () =>
    waitFor("the sizes", async () =>
      (await cluster.api.volumes.list({ sizes: true })).every((one) => one.sizeBytes >= 0),
    ),
  );
  const percent = (100 * (sampleMs + sizesMs / 10)) / MINUTE_MS;

  const directory = join(machine.data, "history");
  writeWeek(directory);
  const blocks = readdirSync(directory).map((name) => statSync(join(directory, name)).blocks);
  const queries = [];
  for (const days of [1, 7]) {
    const query = { machine: machine.id, since: Date.now() - days * 1_440 * MINUTE_MS };
    queries.push(await cpuDuring(machine, () => cluster.api.history(query)));
  }
  console.log(`one sample of ${CONTAINERS} containers: ${sampleMs.toFixed(0)} ms of CPU
the sizes of ${VOLUMES} volumes: ${sizesMs} ms of CPU
at the default interval: ${percent.toFixed(3)}% of a core
7 days on disk: ${((512 * blocks.reduce((a, b) => a + b)) / 1e6).toFixed(1)} MB
a query of all series for 1 and for 7 days: ${queries.join(" and ")} ms of CPU`);
});
