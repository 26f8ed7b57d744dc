import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createRuntime } from "@flotilla/container";
import { createSupervisor, type LocalSupervisor } from "@flotilla/supervisor";
import { pino } from "pino";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { whyNotStarted } from "../status/completion.js";
import { UnitWorker } from "./unit-worker.js";

/** A unit that is loaded, with its worker. */
async function loaded(service: string, launch: string | undefined, mayStart = () => true) {
  const directory = await mkdtemp(join(tmpdir(), "flotilla-worker-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const runtime = await createRuntime({ directory, cgroups: "none" });
  const supervisor: LocalSupervisor = await createSupervisor({
    runtime,
    directory: join(directory, "units"),
    environment: {},
    mayStart: (_, signal) => mayStart() || once(signal, "abort").then(() => false),
  });
  onTestFinished(() => supervisor.shutdown());
  const name = "a.service";
  const worker = new UnitWorker({
    name,
    supervisor,
    log: pino({ level: "silent" }),
    onLoaded: () => undefined,
    beforeStop: async () => undefined,
    onLaunched: () => undefined,
    onSettled: () => undefined,
  });
  const target = { hash: "1", content: `[Service]\n${service}\n`, launch, finished: false };
  await worker.prepare(target);
  worker.launch(target, 1);
  const state = () => supervisor.list()[0];
  return { worker, supervisor, start: () => supervisor.start(name), state, target };
}

it("records a failed start, including a refused one", async () => {
  const { worker } = await loaded("ExecStart=/bin/true\nRootImage=/image", "1");
  await expect.poll(() => worker.loaded).toMatchObject({ launch: "1", started: "failed" });
});

it("reports a failed unload, and repeats it after a pause", async () => {
  const { worker, supervisor } = await loaded("ExecStart=/bin/true", undefined);
  const unload = vi.spyOn(supervisor, "unload").mockRejectedValueOnce(new Error("it is busy"));
  await worker.prepare(undefined);
  await expect.poll(() => worker.loaded?.unloadFailure).toBe("it is busy");

  const clock = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  await worker.prepare(undefined);
  expect([worker.isLeaving, unload.mock.calls.length]).toEqual([false, 1]);

  clock.mockReturnValue(Number.MAX_SAFE_INTEGER);
  await worker.prepare(undefined);
  clock.mockRestore();
  await expect.poll(() => worker.loaded).toBeUndefined();
});

it("reports a missing required unit until the launch is withdrawn", async () => {
  const { worker, state, target } = await loaded(
    "ExecStart=/bin/true\n[Unit]\nRequires=b.service",
    "1",
  );
  const reason = (): unknown => worker.loaded && state() && whyNotStarted(state()!, worker.loaded);
  await expect.poll(reason).toBe("missing");
  worker.launch({ ...target, launch: undefined }, 1);
  expect(reason()).toBeUndefined();
});

it("does not report the failure of a stop as the result of a start that is held", async () => {
  let isHeld = false;
  const service = "ExecStart=/bin/sleep 1000\nExecStop=/bin/false";
  const { worker, state, target } = await loaded(service, "1", () => !isHeld);
  await expect.poll(state).toMatchObject({ active: "active" });
  worker.launch({ ...target, launch: undefined }, 1);
  await expect.poll(state).toMatchObject({ active: "failed" });
  isHeld = true;
  worker.launch(target, 1);
  expect(worker.loaded).toMatchObject({ launch: "1", started: undefined });
  expect(state()).toMatchObject({ active: "inactive" });
});

it("pauses a unit whose automatic restart is held", async () => {
  let isHeld = false;
  const service = "ExecStart=/bin/sleep 1000\nRestart=always\nRestartSec=0";
  const { worker, state } = await loaded(service, "1", () => !isHeld);
  await expect.poll(() => worker.loaded).toMatchObject({ started: "done" });
  isHeld = true;
  process.kill(state().mainPid, "SIGKILL");
  await expect.poll(state).toMatchObject({ active: "inactive", willRestart: true });

  worker.pause(false);
  await expect.poll(() => state().willRestart).toBeUndefined();
  expect(worker.loaded.launch).toBeUndefined();
});

it("does not count the restarts of a stopped launch against the next one", async () => {
  const delays = "RestartSec=1ms\nRestartSteps=1\nRestartMaxDelaySec=1h";
  const limit = "[Unit]\nStartLimitIntervalSec=infinity\nStartLimitBurst=2";
  const service = `ExecStart=/bin/false\nRestart=always\n${delays}\n${limit}`;
  const { worker, state, target } = await loaded(service, "1");
  await expect.poll(state).toMatchObject({ sub: "auto-restart", restarts: 1 });
  worker.launch({ ...target, launch: undefined }, 1);
  await expect.poll(state).toMatchObject({ active: "inactive" });

  worker.launch({ ...target, launch: "2" }, 1);
  await expect.poll(state).toMatchObject({ sub: "auto-restart" });
});

it("does not count the starts of a stopped launch against the next one", async () => {
  const limit = "[Unit]\nStartLimitIntervalSec=infinity\nStartLimitBurst=1";
  const { worker, state, target } = await loaded(`ExecStart=/bin/sleep 1000\n${limit}`, "1");
  await expect.poll(state).toMatchObject({ active: "active" });
  worker.launch({ ...target, launch: undefined }, 1);
  await expect.poll(state).toMatchObject({ active: "inactive" });

  worker.launch({ ...target, launch: "2" }, 1);
  await expect.poll(state).toMatchObject({ active: "active" });
});

describe("on a partitioned machine", () => {
  it("stops what was launched, for the next launch to start it again", async () => {
    const { worker, state } = await loaded("ExecStart=/bin/sleep 1000", "1");
    await expect.poll(state).toMatchObject({ active: "active" });
    worker.letGo();
    await expect.poll(state).toMatchObject({ active: "inactive" });
    expect(worker.loaded).toMatchObject({ hash: "1", launch: undefined });
  });

  it("stops what a socket or another unit has started", async () => {
    const { worker, start, state } = await loaded("ExecStart=/bin/sleep 1000", undefined);
    await start();
    worker.letGo();
    await expect.poll(state).toMatchObject({ active: "inactive" });
  });

  it("remembers that a batch unit has done its work", async () => {
    const { worker, state } = await loaded("Type=oneshot\nExecStart=/bin/true", "1");
    await expect.poll(state).toMatchObject({ active: "inactive", exitCode: 0 });
    worker.letGo();
    expect(worker.loaded).toMatchObject({ hash: "1", launch: "1" });
  });
});
