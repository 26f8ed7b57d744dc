/**
 * `npm run bench:age -w @flotilla/harness`, as root: ages one machine, and compares its cost after
 * `DEPLOYMENTS=` (1,000) with that after `BASELINE=` (300). Both are rounded up to multiples of 25.
 */
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { TestNetwork } from "@flotilla/test-support";
import { Machine } from "../docker/machine.js";
import { type Figures, Server } from "./server.js";

const DEPLOYMENTS = Number(process.env["DEPLOYMENTS"] ?? 1_000);
const BASELINE = Number(process.env["BASELINE"] ?? 300);
/** The deployments between two samples, and the time that they stand for. */
const ROUND = 25;
const ROUND_MS = 4 * 86_400_000;
/** Memory and disk rise and fall with each snapshot, so a result is the mean of this many rounds. */
const MEASURED_ROUNDS = 4;
/** The timed deployments in each of those rounds. One of them builds. */
const TIMED = 3;
const STARTS = 3;

function print(server: Server, figures: Figures): Figures {
  const all = Object.entries({ ...figures, "load average": loadavg()[0] ?? 0 });
  const values = all.map(([label, value]) => `${label} ${value.toFixed(0)}`);
  console.log(`${process.uptime().toFixed(0)} s, ${server.deployments}: ${values.join("; ")}`);
  return Object.fromEntries(all);
}

/** Returns the mean of each figure, over the samples that have it. */
function meanOf(samples: readonly Figures[]): Figures {
  const means: Figures = {};
  for (const label of new Set(samples.flatMap(Object.keys))) {
    const values = samples.flatMap((sample) => sample[label] ?? []);
    means[label] = values.reduce((sum, value) => sum + value) / values.length;
  }
  return means;
}

/** Deploys until the server has had this many deployments, and returns its figures at that age. */
async function ageTo(server: Server, deployments: number): Promise<Figures> {
  const samples: Figures[] = [];
  while (server.deployments < deployments) {
    const isMeasured = deployments - server.deployments <= MEASURED_ROUNDS * ROUND;
    await server.deploy(isMeasured ? ROUND - TIMED : ROUND);
    const times = isMeasured ? await server.timeDeployments(TIMED) : {};
    const sample = print(server, { ...(await server.sample()), ...times });
    if (isMeasured) samples.push(sample);
    await server.skipTime(ROUND_MS);
  }

  for (let count = 0; count < STARTS; count++)
    samples.push(print(server, await server.timeStart()));
  return meanOf(samples);
}

async function compare(server: Server): Promise<void> {
  await server.setUp();
  const young = await ageTo(server, BASELINE);
  const old = await ageTo(server, DEPLOYMENTS);

  console.log(
    `\n| | After ${BASELINE} | After ${DEPLOYMENTS} | Ratio |\n| --- | --- | --- | --- |`,
  );
  for (const [label, before] of Object.entries(young)) {
    const after = old[label] ?? Number.NaN;
    const cells = [label, before.toFixed(0), after.toFixed(0), (after / before).toFixed(2)];
    console.log(`| ${cells.join(" | ")} |`);
  }
  console.log(`\n${server.failures} deployments failed.`);
  if (server.failures > 0) process.exitCode = 1;
}

async function untilInterrupted(): Promise<void> {
  await Promise.race([once(process, "SIGINT"), once(process, "SIGTERM")]);
  process.exitCode = 130;
}

const directory = mkdtempSync(join(tmpdir(), "flotilla-age-"));
chmodSync(directory, 0o755);
try {
  await using network = await TestNetwork.create();
  await using machine = await Machine.boot(await network.addHost("m1"), directory);
  await Promise.race([compare(new Server(machine)), untilInterrupted()]);
} finally {
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
}
process.exit();
