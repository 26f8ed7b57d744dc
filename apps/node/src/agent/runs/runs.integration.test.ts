import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { createSupervisor } from "@flotilla/supervisor";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { recoverEarlierRuns } from "./earlier-runs.js";
import { RunLog } from "./run-log.js";
import { RunRecorder } from "./run-recorder.js";

const UNIT = "app.service";
const LAUNCH = "hash/run";
const keys = registryKeys("/flotilla");
const log = pino({ level: "silent" });
const SERVICE = "[X-Compose]\nProject=shop\nService=app";
const ONE_OFF = "[X-Compose]\nFormat=2";
const NO_RESTART = `${SERVICE}\n[Service]\nRestart=no`;
const JOB = "[Service]\nType=oneshot";
const INTERRUPTED = { code: 255, failed: true, interrupted: true };
const RETRIES =
  "[Service]\nRestart=on-failure\nRestartSec=1ms\n[Unit]\nStartLimitIntervalSec=infinity\nStartLimitBurst=3";

/** A machine with one unit. A process stands in for the container that `file` describes. */
function machine(script: string, sections: string) {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-runs-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const content = `[Container]\nImage=localhost/app\n${sections}\n`;
  const file = parseUnit(UNIT, content);
  const marks = join(directory, "marks");
  writeFileSync(marks, "");
  const view = new ClusterView({ store: undefined, keys });
  const records = {
    [keys.unit(UNIT)]: { content, hash: "hash" },
    [keys.desired(UNIT)]: { state: "launched", run: "run" },
    [keys.schedule(UNIT)]: { machine: "m", reason: "" },
  };
  view.showSaved(
    Object.entries(records).map(([key, value]) => ({
      key,
      value,
      createRevision: 1,
      modRevision: 1,
    })),
  );
  async function boot({ keepsRuns = true } = {}) {
    const runs = await RunLog.open(directory, log);
    const runtime = await createRuntime({ directory: join(directory, "runtime"), cgroups: "none" });
    const supervisor = await createSupervisor({
      runtime,
      directory: join(directory, "units"),
      environment: {},
    });
    onTestFinished(() => supervisor.shutdown());
    if (runs.isNew && readFileSync(marks, "utf8") !== "") {
      await recoverEarlierRuns(runs, view, "m", supervisor);
    }
    let isLaunched = keepsRuns;
    const recorder = new RunRecorder({
      runs,
      machineId: "m",
      view,
      supervisor,
      parsed: () => file,
      launchOf: () => (isLaunched ? LAUNCH : undefined),
    });
    recorder.observeAll();
    const command = `/bin/sh -c "echo >>${marks}; ${script}"`;
    await supervisor.load(UNIT, `[Service]\nType=exec\nExecStart=${command}\n${sections}\n`);
    const status = () => supervisor.peek(UNIT);
    return {
      recorder,
      supervisor,
      status,
      exit(launch = LAUNCH) {
        const exit = recorder.exitOf(UNIT, launch, file);
        return exit && { ...exit, at: undefined };
      },
      async begin() {
        void supervisor.start(UNIT);
        await expect.poll(() => readFileSync(marks, "utf8")).not.toBe("");
        await expect.poll(() => status().mainPid > 0 && !status().isSettingUp).toBe(true);
      },
      /** The agent stops the unit, as for a drain. */
      async stop() {
        isLaunched = false;
        recorder.loaded(UNIT, "hash");
        await supervisor.stop(UNIT);
      },
      async run(isOver = () => status().hasFinished) {
        await recorder.beforeStart(UNIT);
        await supervisor.start(UNIT);
        await expect.poll(() => readFileSync(marks, "utf8") !== "" && isOver()).toBe(true);
      },
      async reboot() {
        await supervisor.shutdown();
        await runs.synced();
        return boot();
      },
    };
  }
  return { boot, starts: () => readFileSync(marks, "utf8").length };
}

const CASES = [
  ["a one-off that succeeded", "exit 0", ONE_OFF, { code: 0, failed: false }],
  ["a one-off that failed", "exit 3", ONE_OFF, { code: 3, failed: true }],
  ["a one-off that ran", "exec sleep 100", ONE_OFF, INTERRUPTED],
  ["a one-off that restarts", "exec sleep 100", `${ONE_OFF}\n[Service]\nRestart=always`, undefined],
  ["a service that failed", "exit 3", SERVICE, { code: 3, failed: true }],
  ["a service that ran", "exec sleep 100", SERVICE, undefined],
  ["a unit from a file", "exit 3", "", undefined],
] as const;

it.for(CASES)("knows after a reboot whether to start %s", async ([, script, sections, exit]) => {
  // An earlier release kept no runs, so they are recovered from the journal.
  for (const keepsRuns of [true, false]) {
    const before = await machine(script, sections).boot({ keepsRuns });
    await before.run(script.includes("sleep") ? () => true : undefined);
    const after = await before.reboot();
    expect(after.exit()).toEqual(exit);
    expect(after.exit("hash/next-run")).toBeUndefined();
  }
});

it.for([
  ["a service with restart: no", NO_RESTART, INTERRUPTED],
  ["a job", JOB, INTERRUPTED],
  ["a job with a restart policy", `${JOB}\nRestart=on-failure`, undefined],
  ["a unit that remains after its exit", `${JOB}\nRemainAfterExit=yes`, undefined],
  ["a unit from a file with Restart=no", "[Service]\nRestart=no", undefined],
] as const)("knows whether to resume %s that a reboot has interrupted", async ([, lines, exit]) => {
  const before = await machine("exec sleep 100", lines).boot();
  await before.begin();
  expect(before.exit()).toBeUndefined();
  const after = await before.reboot();
  expect(after.exit()).toEqual(exit);
  expect(after.exit("hash/next-run")).toBeUndefined();
});

it("resumes a service with restart: no that was only stopped for a move", async () => {
  const before = await machine("exec sleep 100", NO_RESTART).boot();
  await before.begin();
  await before.stop();
  expect((await before.reboot()).exit()).toBeUndefined();
});

it("does not repeat a failed job from a file after a reboot", async () => {
  const before = await machine("exit 3", JOB).boot();
  await before.run();
  expect((await before.reboot()).exit()).toEqual({ code: 3, failed: true });
});

it("shows the exit code of a run from before a reboot", async () => {
  const { boot, starts } = machine("exit 3", SERVICE);
  const before = await boot();
  await before.run();
  const after = await before.reboot();
  after.recorder.restore(UNIT, LAUNCH, after.exit());
  await expect.poll(after.status).toMatchObject({ active: "failed", exitCode: 3 });
  expect(starts()).toBe(1);
});

it("counts a container as finished only after its last attempt", async () => {
  const { boot, starts } = machine("exit 3", `${ONE_OFF}\n${RETRIES}`);
  const { run, recorder, exit } = await boot();
  await run();
  expect([starts(), recorder.hasFinished(UNIT)]).toEqual([3, true]);
  expect(exit()).toEqual({ code: 3, failed: true });
});

it("counts a service that was killed from outside", async () => {
  const { run, exit } = await machine("kill -9 $$$$", SERVICE).boot();
  await run();
  expect(exit()).toEqual({ code: 137, failed: true });
});

it("counts a service that exits with 137 by itself", async () => {
  const { run, exit } = await machine("exit 137", SERVICE).boot();
  await run();
  expect(exit()).toEqual({ code: 137, failed: true });
});

it("does not count exit code 137 of a service that a lost lease may have killed", async () => {
  const { run, exit } = await machine(
    "exit 137",
    `${SERVICE}\n[X-Flotilla]\nWhenCutOff=stop`,
  ).boot();
  await run();
  expect(exit()).toBeUndefined();
});

it("runs a version again that failed and was rolled back", async () => {
  const { run, recorder, exit } = await machine("exit 3", SERVICE).boot();
  await run();
  recorder.loaded(UNIT, "earlier-hash");
  expect(exit()).toBeUndefined();
});
