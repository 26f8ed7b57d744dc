import { execFileSync } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { unitNameOfPath } from "@flotilla/units";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { LocalSupervisor } from "../../src/index.js";
import { connectSystemd } from "../../src/systemd/index.js";
import { temporaryDirectory } from "../support/harness.js";
import { startReal } from "../support/real.js";
import { CANNOT_SWAP, makeSwapFile } from "../support/swap-file.js";
import { NO_SYSTEMD, RealSystemd } from "./real-systemd.js";

const skip = NO_SYSTEMD ?? CANNOT_SWAP;
if (skip) console.warn(`skipped: ${skip}`);

type Verb = "start" | "stop" | "restart" | "reload";

/** Swap scenarios: the actions, the unit's settings and the backing store. */
const SCENARIOS: readonly {
  readonly name: string;
  readonly settings?: string;
  readonly what?: "nothing" | "fifo";
  readonly verbs: readonly Verb[];
}[] = [
  { name: "on-and-off", verbs: ["start", "stop"] },
  { name: "restart", settings: "Priority=3", verbs: ["start", "restart", "stop"] },
  { name: "missing", what: "nothing", verbs: ["start", "stop"] },
  { name: "option-unknown", settings: "Options=nonsense", verbs: ["start"] },
  { name: "again", verbs: ["start", "start", "stop", "stop"] },
  { name: "reload", verbs: ["start", "reload", "stop"] },
  // swapon(8) waits for somebody to write into it.
  { name: "timeout", what: "fifo", settings: "TimeoutSec=300ms", verbs: ["start", "stop"] },
];

async function run(
  supervisor: LocalSupervisor,
  unit: string,
  { settings = "", verbs }: (typeof SCENARIOS)[number],
): Promise<readonly string[]> {
  await supervisor.load(unit, `[Swap]\n${settings}\n`);
  const results: string[] = [];
  for (const verb of verbs) {
    const result = await supervisor[verb](unit).catch((error: { code: string }) => error.code);
    results.push(`${verb}: ${result}`);
    // A job is over before the process is.
    const isOnItsWay = () => /-done$/.test(supervisor.list().find((one) => one.name === unit)!.sub);
    await expect.poll(isOnItsWay).toBe(false);
  }
  return results;
}

describe.skipIf(skip)("swap units compared with systemd", () => {
  let systemd: RealSystemd | undefined;
  let directory = "";

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "flotilla-systemd-"));
    systemd = await RealSystemd.boot(directory, { hides: true });
  }, 300_000);

  afterAll(async () => {
    await systemd?.stop();
    await rm(directory, { recursive: true, force: true });
  }, 60_000);

  it.each(SCENARIOS)("$name", { timeout: 180_000 }, async (scenario) => {
    const theirs = await connectSystemd({ root: directory });
    onTestFinished(() => theirs.shutdown());
    // Removed once the supervisor has switched off what is in it.
    const folder = await temporaryDirectory();
    const { supervisor, states } = await startReal();
    for (const place of [folder, join(directory, "run")]) {
      if (scenario.what === undefined) makeSwapFile(join(place, scenario.name));
      else if (scenario.what === "fifo") execFileSync("mkfifo", [join(place, scenario.name)]);
    }
    const unit = unitNameOfPath(join(folder, scenario.name), "swap");
    const theirUnit = unitNameOfPath(`/run/${scenario.name}`, "swap");
    const jobs = await run(supervisor, unit, scenario);
    expect(jobs).toEqual(await run(theirs, theirUnit, scenario));
    const changes = (await systemd!.log()).flatMap((line) => {
      const [, to = ""] = /Changed \S+ -> (\S+)$/.exec(line) ?? [];
      return line.startsWith(`${theirUnit}: `) && to !== "" ? [to] : [];
    });
    expect(states(unit)).toEqual(changes);
  });
});
