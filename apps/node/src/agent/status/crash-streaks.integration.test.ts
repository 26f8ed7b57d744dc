import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { createSupervisor, type UnitStatus } from "@flotilla/supervisor";
import { systemClock } from "@flotilla/supervisor/internal";
import { expect, it, onTestFinished } from "vitest";
import type { StateRecord } from "../../state/records.js";
import { CrashStreaks } from "./crash-streaks.js";

const NAME = "web.service";
const FILE = `[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/bin/sleep 1000
Restart=always
RestartSec=10ms
`;
/** systemd counts an exit by SIGTERM as a success. */
const SIGNALS = { crash: "SIGKILL", success: "SIGTERM" };
const HOUR = 3_600;

/** A process under the real supervisor, whose calendar moves only when a test says so. Times are in seconds. */
async function supervised() {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-crashes-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  let now = Date.UTC(2027, 0, 1);
  const supervisor = await createSupervisor({
    runtime: await createRuntime({ directory, cgroups: "none" }),
    directory: join(directory, "units"),
    environment: {},
    clock: { ...systemClock, now: () => now },
  });
  onTestFinished(() => supervisor.shutdown());

  let state: StateRecord & UnitStatus;
  let hash = "1";
  let streaks = new CrashStreaks(() => state);
  supervisor.onChange((status) => {
    const { crashes } = streaks.observe(status, hash);
    state = { ...status, hash, changedAt: status.stateChangedAt, crashes };
  });
  await supervisor.load(NAME, FILE);
  await supervisor.start(NAME);

  return {
    async runsFor(runs, end = "crash") {
      for (const seconds of runs) {
        const { mainPid, restarts } = state;
        now += seconds * 1_000;
        process.kill(mainPid, SIGNALS[end]);
        await expect.poll(() => state).toMatchObject({ sub: "running", restarts: restarts + 1 });
      }
    },
    restartDaemon() {
      streaks = new CrashStreaks(() => state);
    },
    async startAfresh() {
      await supervisor.stop(NAME);
      await supervisor.start(NAME);
    },
    changeFile() {
      hash = "2";
    },
    crashesAfter: (seconds) =>
      seconds * 1_000 < state.crashes?.settleMs ? state.crashes.count : undefined,
  };
}

it.for([
  { what: "a wait for a database", runs: [0, 0, 0, 0], crashes: 4, settles: 10 },
  { what: "a loop of 25 s", runs: [25, 25, 25], crashes: 3, settles: 60 },
  { what: "a loop of 45 s", runs: [45, 45], crashes: 2, settles: 100 },
  { what: "an irregular loop", runs: [1, 120, 1], crashes: 3, settles: 250 },
  { what: "a loop of eight minutes", runs: [500, 500], crashes: 2, settles: 600 },
  {
    what: "runs of about ten minutes",
    runs: [610, 590, 610, 590, 610],
    crashes: 3,
    settles: 1_230,
  },
  { what: "a loop of an hour", runs: [HOUR, HOUR, HOUR], crashes: 3, settles: 2 * HOUR + 10 },
  { what: "failed starts after a long run", runs: [HOUR, 0, 0, 0], crashes: 4, settles: 10 },
])("counts $what as a loop until it has settled", async ({ runs, crashes, settles }) => {
  const unit = await supervised();
  await unit.runsFor(runs);
  expect(unit.crashesAfter(settles - 1)).toBe(crashes);
  expect(unit.crashesAfter(settles)).toBeUndefined();
});

it.for([
  { what: "one crash", runs: [17] },
  { what: "two crashes that are an hour apart", runs: [HOUR, HOUR] },
  { what: "a crash each day", runs: [24 * HOUR, 24 * HOUR, 24 * HOUR] },
  { what: "a crash long after a loop", runs: [1, 1, 600] },
  { what: "a crash long after a slow loop", runs: [900, 900, 900, HOUR] },
])("does not count $what as a loop", async ({ runs }) => {
  const unit = await supervised();
  await unit.runsFor(runs);
  expect(unit.crashesAfter(0)).toBeUndefined();
});

it("counts a successful exit only if it comes at once", async () => {
  const unit = await supervised();
  await unit.runsFor([1, 1], "success");
  expect(unit.crashesAfter(0)).toBe(2);
  await unit.runsFor([30, 30], "success");
  expect(unit.crashesAfter(0)).toBeUndefined();
});

it.for([5, HOUR])("outlasts the daemon with runs of %d s, but not a start", async (seconds) => {
  const unit = await supervised();
  await unit.runsFor([seconds, seconds, seconds]);
  unit.restartDaemon();
  await unit.runsFor([seconds]);
  expect(unit.crashesAfter(seconds)).toBe(4);
  await unit.startAfresh();
  expect(unit.crashesAfter(0)).toBeUndefined();
});

it("begins afresh with a new file", async () => {
  const unit = await supervised();
  await unit.runsFor([5, 5]);
  unit.changeFile();
  await unit.runsFor([5]);
  expect(unit.crashesAfter(0)).toBeUndefined();
});
