import { loadUnit, parseUnitFile } from "@flotilla/units";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { UnitSettings } from "../settings/unit-settings.js";
import { ServiceMachine } from "./machine.js";
import type { ServiceAction, ServiceEvent } from "./protocol.js";
import { readServiceSettings } from "./service-settings.js";
import { StartLimit } from "./start-limit.js";

/** Plays the driver without processes: spawns succeed unless told otherwise, nothing ends by itself. */
class Bench {
  readonly machine: ServiceMachine;
  readonly actions: ServiceAction[] = [];
  readonly states: string[] = [];
  readonly alive = new Set<number>();
  /** Monotonic time. */
  now = 0;
  spawnFails = false;
  #nextPid = 100;

  constructor(section: string, limit: StartLimit = new StartLimit(0, 0)) {
    const file = parseUnitFile(`[Service]\n${section}\n`, { file: "a.service" });
    const { unit } = loadUnit("a.service", file, { specifiers: {} });
    if (!unit?.service) throw new Error("a usable service");
    const settings = new UnitSettings(unit.name, file, {});
    const service = readServiceSettings(unit.service, settings);
    this.machine = new ServiceMachine(service, limit, () => 0.5);
  }

  send(event: ServiceEvent): this {
    for (const action of this.machine.handle(event, { wall: this.now, steady: this.now })) {
      this.actions.push(action);
      if (action.type === "changed" && action.stateChanged) this.states.push(action.snapshot.sub);
      if (action.type === "release") this.alive.clear();
      if (action.type === "spawn") this.#answer(action.role);
    }
    return this;
  }

  exit(pid: number, code = 0): this {
    this.alive.delete(pid);
    const exit = { type: "exited", code } as const;
    return this.send({
      type: "exited",
      pid,
      exit,
      populated: this.alive.size > 0,
    });
  }

  /** The main process says something. */
  notify(message: Record<string, string>): this {
    return this.send({ type: "notify", message, pid: this.machine.snapshot().mainPid });
  }

  get timer(): number | undefined {
    return this.timers("state").at(-1);
  }

  /** All that a timer was set to. */
  timers(name: "state" | "watchdog"): (number | undefined)[] {
    return this.actions.flatMap((a) => (a.type === "timer" && a.timer === name ? [a.ms] : []));
  }

  #answer(role: "main" | "control"): void {
    if (this.spawnFails) {
      this.send({ type: "spawn-failed", role, message: "no" });
      return;
    }
    const pid = this.#nextPid++;
    this.alive.add(pid);
    this.send({ type: "spawned", role, pid });
  }
}

const FULL = [
  "ExecCondition=/c",
  "ExecStartPre=/p",
  "ExecStart=/m",
  "ExecStartPost=/q",
  "ExecReload=/r",
  "ExecStop=/s",
  "ExecStopPost=/t",
  "WatchdogSec=5",
  "RestartSec=1",
].join("\n");

describe("a service that cannot be run", () => {
  it.each(["ExecCondition", "ExecStartPre", "ExecStart"])(
    "fails for want of resources at %s=",
    (key) => {
      const bench = new Bench(`${key}=/x\n${key === "ExecStart" ? "" : "ExecStart=/m"}`);
      bench.spawnFails = true;
      bench.send({ type: "start" });
      expect(bench.states).toEqual(["failed"]);
      expect(bench.machine.snapshot().result).toBe("resources");
    },
  );
});

it("dates each run from its start, and keeps that time after its end", () => {
  const bench = new Bench("Type=oneshot\nExecStart=/m");
  const starts = [1_000, 5_000].map((time, run) => {
    bench.now = time;
    bench.send({ type: "start" });
    bench.now += 500;
    return bench.exit(100 + run).machine.snapshot().startedAt;
  });
  expect(starts).toEqual([1_000, 5_000]);
});

describe("the start limit", () => {
  it("is the result after clean ends; an earlier failure stays the result, as in systemd", () => {
    for (const [code, result] of [
      [0, "start-limit-hit"],
      [1, "exit-code"],
    ] as const) {
      const bench = new Bench("Restart=always\nExecStart=/m", new StartLimit(1000, 1));
      bench.send({ type: "start" }).exit(100, code).send({ type: "timer", timer: "state" });
      bench.send({ type: "stop" }).send({ type: "start" });
      expect(bench.machine.snapshot()).toMatchObject({ sub: "failed", result });
      expect(bench.actions).toContainEqual({
        type: "log",
        message: "Start request repeated too quickly.",
        priority: 4,
      });
    }
  });
});

describe("time", () => {
  it("is there in full for each command of a section", () => {
    const twice = ["ExecStartPre", "ExecStart", "ExecStop"].map((key) => `${key}=/x\n${key}=/x`);
    const limits = "TimeoutStartSec=10\nTimeoutStopSec=20\nType=oneshot\nRemainAfterExit=yes";
    const bench = new Bench(`${limits}\n${twice.join("\n")}`).send({ type: "start" });
    for (const pid of [100, 101, 102, 103]) bench.exit(pid);
    bench.send({ type: "stop" }).exit(104).exit(105);
    const set = bench.timers("state").filter((ms) => ms !== undefined);
    expect(set).toEqual([10_000, 10_000, 10_000, 10_000, 20_000, 20_000]);
    expect(bench.machine.snapshot()).toMatchObject({ sub: "dead", result: "success" });
  });

  it("of RuntimeMaxSec= counts from the start, whatever is reloaded", () => {
    const bench = new Bench("RuntimeMaxSec=10\nExecStart=/m\nExecReload=/r").send({
      type: "start",
    });
    expect(bench.timer).toBe(10_000);
    bench.now = 4000;
    bench.send({ type: "reload" }).exit(101);
    expect(bench.timer).toBe(6000);
  });

  it("of RuntimeMaxSec= is longer by chance with RuntimeRandomizedExtraSec=", () => {
    const section = "RuntimeMaxSec=10\nRuntimeRandomizedExtraSec=4\nExecStart=/m";
    expect(new Bench(section).send({ type: "start" }).timer).toBe(12_000);
  });

  it("of RestartSec= grows with RestartSteps= and RestartMaxDelaySec=", () => {
    const delays = "RestartSec=1\nRestartSteps=1\nRestartMaxDelaySec=8";
    const bench = new Bench(`Restart=always\n${delays}\nExecStart=/m`);
    expect(bench.send({ type: "start" }).exit(100, 1).timer).toBe(1_000);
    bench.send({ type: "timer", timer: "state" }).send({ type: "stop" }).send({ type: "start" });
    expect(bench.exit(101, 1).timer).toBe(8_000);
  });

  it.each([
    ["starts again for a Compose service", "[X-Compose]\nProject=shop", [1, 8, 1, 8]],
    ["keeps its length for another unit", "", [1, 8, 8, 8]],
  ])("of RestartSec= %s that has run for 10 s", (_title, section, seconds) => {
    const delays = "RestartSec=1\nRestartSteps=1\nRestartMaxDelaySec=8";
    const bench = new Bench(`Restart=always\n${delays}\nExecStart=/m\n${section}`);
    const pauses = [0, 9_999, 10_000, 0].map((runMs, index) => {
      bench.send({ type: "start" }).now += runMs;
      const { timer } = bench.exit(100 + index, 1);
      bench.send({ type: "timer", timer: "state" }).send({ type: "stop" });
      return timer / 1_000;
    });
    expect(pauses).toEqual(seconds);
  });

  it("is extended by EXTEND_TIMEOUT_USEC=, never shortened", () => {
    const bench = new Bench("Type=notify\nTimeoutStartSec=10\nExecStart=/m").send({
      type: "start",
    });
    const extend = (usec: number) => bench.notify({ EXTEND_TIMEOUT_USEC: `${usec}` });
    expect(bench.timer).toBe(10_000);
    bench.now = 8000;
    extend(1_000_000);
    expect(bench.timer).toBe(10_000);
    extend(5_000_000);
    expect(bench.timer).toBe(5000);
  });

  it("of a watchdog is extended by EXTEND_TIMEOUT_USEC=, too", () => {
    const bench = new Bench("Type=notify\nWatchdogSec=5\nExecStart=/m").send({ type: "start" });
    bench.notify({ READY: "1" });
    bench.now = 4000;
    bench.notify({ EXTEND_TIMEOUT_USEC: "500000" });
    bench.notify({ EXTEND_TIMEOUT_USEC: "9000000" });
    expect(bench.timers("watchdog")).toEqual([5000, 9000]);
  });

  it("WATCHDOG=1 and WATCHDOG_USEC= reset the watchdog, and WATCHDOG=trigger fires it", () => {
    const bench = new Bench("NotifyAccess=all\nWatchdogSec=5\nExecStart=/m").send({
      type: "start",
    });
    expect(bench.timers("watchdog")).toEqual([5000]);
    bench.send({ type: "notify", message: { WATCHDOG: "1" }, pid: 0 });
    bench.send({ type: "notify", message: { WATCHDOG_USEC: "2000000" }, pid: 0 });
    expect(bench.timers("watchdog")).toEqual([5000, 5000, 2000]);
    bench.send({ type: "notify", message: { WATCHDOG: "trigger" }, pid: 0 });
    expect(bench.machine.snapshot()).toMatchObject({ sub: "stop-watchdog", result: "watchdog" });
    expect(bench.actions.findLast((a) => a.type === "kill")).toMatchObject({
      signals: ["SIGABRT", "SIGCONT"],
    });
  });

  it("WATCHDOG=trigger counts before the service is ready, too", () => {
    const bench = new Bench("Type=notify\nExecStart=/m").send({ type: "start" });
    bench.notify({ WATCHDOG: "trigger" });
    expect(bench.machine.snapshot()).toMatchObject({ sub: "stop-watchdog", result: "watchdog" });
  });

  it("a reload that times out is aborted, and the service keeps running", () => {
    const bench = new Bench("ExecStart=/m\nExecReload=/r\nTimeoutStartSec=1").send({
      type: "start",
    });
    bench.send({ type: "reload" }).send({ type: "timer", timer: "state" });
    expect(bench.states).toEqual(["running", "reload", "running"]);
    expect(bench.machine.snapshot()).toMatchObject({ reloadResult: "timeout", result: "success" });
  });

  it("goes through every stage when nothing dies", () => {
    const bench = new Bench(FULL).send({ type: "start" });
    for (const pid of [100, 101, 103]) bench.exit(pid);
    expect(bench.machine.snapshot().sub).toBe("running");
    bench.send({ type: "stop" });
    for (let stage = 0; stage < 6; stage += 1) bench.send({ type: "timer", timer: "state" });
    expect(bench.states.slice(4)).toEqual([
      "stop",
      "stop-sigterm",
      "stop-sigkill",
      "stop-post",
      "final-sigterm",
      "final-sigkill",
      "failed",
    ]);
    expect(bench.machine.snapshot().result).toBe("timeout");
  });

  it("SendSIGKILL=no gives up instead of killing", () => {
    const bench = new Bench("ExecStart=/m\nSendSIGKILL=no").send({ type: "start" });
    bench.send({ type: "stop" });
    for (let stage = 0; stage < 2; stage += 1) bench.send({ type: "timer", timer: "state" });
    expect(bench.states).toEqual(["running", "stop-sigterm", "final-sigterm", "failed"]);
  });
});

describe("notifications while a control command runs", () => {
  const notifying = "Type=notify\nExecStart=/m\nExecStartPost=/q\nExecReload=/r";

  it("RELOADING=1 keeps it reloading until READY=1", () => {
    const bench = new Bench(notifying).send({ type: "start" }).notify({ READY: "1" }).exit(101);
    bench.send({ type: "reload" }).notify({ RELOADING: "1" }).exit(102);
    expect(bench.states).toEqual(["start", "start-post", "running", "reload"]);
    bench.notify({ READY: "1" });
    expect(bench.states.at(-1)).toBe("running");
  });

  it("RELOADING=1 without READY=1 times out", () => {
    const bench = new Bench(notifying).send({ type: "start" }).notify({ READY: "1" }).exit(101);
    bench.notify({ RELOADING: "1" }).send({ type: "timer", timer: "state" });
    expect(bench.machine.snapshot()).toMatchObject({ sub: "running", reloadResult: "timeout" });
  });

  it("STOPPING=1 has it stop after that, over a restart of the supervisor, too", () => {
    const before = new Bench(notifying).send({ type: "start" }).notify({ READY: "1" });
    const after = new Bench(notifying);
    after.machine.restore(
      JSON.parse(JSON.stringify(before.notify({ STOPPING: "1" }).machine.savedState())),
    );
    after.send({ type: "resume" }).exit(101);
    expect(after.machine.snapshot()).toMatchObject({ sub: "stop-sigterm", result: "success" });
  });
});

describe("a main process that fails during ExecStartPost=", () => {
  it.each(["yes", "no"])(
    "makes the service fail, without ExecStop= (RemainAfterExit=%s)",
    (remains) => {
      const bench = new Bench(
        `RemainAfterExit=${remains}\nExecStart=/m\nExecStartPost=/q\nExecStop=/s`,
      );
      bench.send({ type: "start" }).exit(100, 1).exit(101);
      expect(bench.states).toEqual(["start-post", "failed"]);
      expect(bench.machine.snapshot().result).toBe("exit-code");
    },
  );
});

describe("the daemon of a forking service", () => {
  const forking = "Type=forking\nPIDFile=/pid\nExecStart=/m";
  const asked = (bench: Bench) => bench.actions.findLast((a) => a.type === "find-main");

  it("is waited for when no command is left that could write its PID file", () => {
    const bench = new Bench(forking).send({ type: "start" });
    bench.alive.add(7);
    expect(asked(bench.exit(100))).toMatchObject({ waits: true });
    bench.send({ type: "main-found", pid: 7 });
    expect(bench.machine.snapshot()).toMatchObject({ sub: "running", mainPid: 7 });
  });

  it("may get its PID file from ExecStartPost=, which is there for it then", () => {
    const bench = new Bench(`${forking}\nExecStartPost=/q`).send({ type: "start" });
    bench.alive.add(7);
    expect(asked(bench.exit(100))).toMatchObject({ waits: false });
    bench.send({ type: "main-found", pid: 0 });
    expect(bench.machine.snapshot().sub).toBe("start-post");
    expect(asked(bench.exit(101))).toMatchObject({ waits: true });
    bench.send({ type: "main-found", pid: 7 });
    expect(bench.machine.snapshot()).toMatchObject({ sub: "running", mainPid: 7 });
  });

  it.each(["", "\nExecStartPost=/q"])(
    "that ended without a PID file broke the protocol%s",
    (post) => {
      const bench = new Bench(`${forking}${post}`).send({ type: "start" }).exit(100);
      bench.send({ type: "main-found", pid: 0 });
      if (post) bench.exit(101).send({ type: "main-found", pid: 0 });
      expect(bench.machine.snapshot()).toMatchObject({ sub: "failed", result: "protocol" });
    },
  );
});

describe("a process that is killed for want of memory", () => {
  it.each([
    ["stop", { sub: "stop", result: "oom-kill" }],
    ["kill", { sub: "stop-sigkill", result: "oom-kill" }],
    ["continue", { sub: "running", result: "success" }],
  ])("counts once; OOMPolicy=%s", (policy, snapshot) => {
    const bench = new Bench(`OOMPolicy=${policy}\nExecStart=/m\nExecStop=/s`);
    bench.send({ type: "start" }).send({ type: "oom-killed" }).send({ type: "oom-killed" });
    expect(bench.machine.snapshot()).toMatchObject(snapshot);
  });

  it.each([
    ["Delegate=yes", "running"],
    ["Delegate=memory pids", "running"],
    ["Delegate=no\nDelegate=", "running"],
    ["Delegate=yes\nDelegate=no", "stop"],
    ["Delegate=yes\nOOMPolicy=stop", "stop"],
  ])("is the business of a service that has its own cgroups: %j", (lines, sub) => {
    const bench = new Bench(`${lines}\nExecStart=/m\nExecStop=/s`);
    bench.send({ type: "start" }).send({ type: "oom-killed" });
    expect(bench.machine.snapshot().sub).toBe(sub);
  });
});

describe("whatever happens", () => {
  const types = ["simple", "exec", "oneshot", "forking", "notify", "notify-reload"] as const;
  const event = fc.constantFrom<string>(
    "start",
    "stop",
    "reload",
    "exit-oldest",
    "fail-newest",
    "empty",
    "oom-killed",
    "timer",
    "watchdog",
    "executed",
    "ready",
    "stopping",
    "reloading",
    "main-found",
    "main-missing",
    "trigger",
    "reset-failed",
    "spawn-fails",
    "spawn-works",
  );

  function play(bench: Bench, name: string): void {
    const [oldest] = bench.alive;
    const newest = [...bench.alive].at(-1);
    const { mainPid } = bench.machine.snapshot();
    if (name === "exit-oldest") oldest !== undefined && bench.exit(oldest);
    else if (name === "fail-newest") newest !== undefined && bench.exit(newest, 1);
    else if (name === "empty") bench.alive.size === 0 && bench.send({ type: "empty" });
    else if (name === "timer")
      bench.timer !== undefined && bench.send({ type: "timer", timer: "state" });
    else if (name === "watchdog") bench.send({ type: "timer", timer: "watchdog" });
    else if (name === "executed") bench.send({ type: "executed", pid: mainPid });
    else if (name === "ready") bench.notify({ READY: "1" });
    else if (name === "stopping") bench.notify({ STOPPING: "1" });
    else if (name === "reloading") bench.notify({ RELOADING: "1" });
    else if (name === "trigger") bench.notify({ WATCHDOG: "trigger" });
    else if (name === "main-found") bench.send({ type: "main-found", pid: oldest ?? 0 });
    else if (name === "main-missing") bench.send({ type: "main-found", pid: 0 });
    else if (name === "spawn-fails") bench.spawnFails = true;
    else if (name === "spawn-works") bench.spawnFails = false;
    else bench.send({ type: name as "start" | "stop" | "reload" | "reset-failed" | "oom-killed" });
  }

  it("a stop brings every service down within its time limits, and down means nothing is left", async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...types),
        fc.constantFrom("no", "always", "on-failure"),
        fc.constantFrom("terminate", "abort", "kill"),
        fc.constantFrom("main", "cgroup"),
        fc.constantFrom("", "PIDFile=/pid"),
        fc.array(event, { maxLength: 40 }),
        (type, restart, mode, exitType, pidFile, names) => {
          // Restart=always is refused for oneshot.
          const policy = type === "oneshot" && restart === "always" ? "no" : restart;
          const ends = `ExitType=${type === "oneshot" ? "main" : exitType}`;
          const modes = `TimeoutStartFailureMode=${mode}\nTimeoutStopFailureMode=${mode}\n${ends}`;
          const bench = new Bench(`Type=${type}\nRestart=${policy}\n${modes}\n${pidFile}\n${FULL}`);
          for (const name of names) {
            play(bench, name);
            const { sub, mainPid, controlPid } = bench.machine.snapshot();
            if (sub === "dead" || sub === "failed" || sub === "auto-restart") {
              expect({ mainPid, controlPid, alive: bench.alive.size }).toEqual({
                mainPid: 0,
                controlPid: 0,
                alive: 0,
              });
            }
          }
          bench.send({ type: "stop" });
          for (let limit = 0; limit < 10 && !bench.machine.idle; limit += 1) {
            expect(bench.timer).toBeDefined();
            bench.send({ type: "timer", timer: "state" });
          }
          expect(["dead", "failed"]).toContain(bench.machine.snapshot().sub);
        },
      ),
      { numRuns: 1000 },
    );
  });
});
