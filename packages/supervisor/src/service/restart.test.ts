import type { ExitStatusSet, RestartPolicy } from "@flotilla/units";
import { describe, expect, it } from "vitest";
import type { ProcessExit } from "../runtime.js";
import type { ServiceResult } from "../types.js";
import { restartDelay, shouldRestart } from "./restart.js";

const NONE: ExitStatusSet = { codes: [], signals: [] };
const RESULTS: readonly ServiceResult[] = [
  "success",
  "exec-condition",
  "exit-code",
  "signal",
  "core-dump",
  "timeout",
  "watchdog",
  "oom-kill",
  "protocol",
  "resources",
];

// systemd.service(5), Restart=: a row a policy, the results after which it restarts.
const TABLE: Readonly<Record<RestartPolicy, readonly ServiceResult[]>> = {
  no: [],
  always: RESULTS.filter((result) => result !== "exec-condition"),
  "on-success": ["success"],
  "on-failure": RESULTS.filter((result) => result !== "success" && result !== "exec-condition"),
  "on-abnormal": [
    "signal",
    "core-dump",
    "timeout",
    "watchdog",
    "oom-kill",
    "protocol",
    "resources",
  ],
  "on-abort": ["signal", "core-dump"],
  "on-watchdog": ["watchdog"],
};

const exited = (code: number): ProcessExit => ({ type: "exited", code });

function service(restart: RestartPolicy, prevent = NONE, force = NONE) {
  return { restart, restartPreventExitStatus: prevent, restartForceExitStatus: force };
}

describe("Restart=", () => {
  for (const [policy, restarts] of Object.entries(TABLE) as [RestartPolicy, ServiceResult[]][]) {
    it.each(RESULTS)(`${policy} after %s`, (result) => {
      const end = { result, exit: undefined, stopped: false };
      expect(shouldRestart(service(policy), end)).toBe(restarts.includes(result));
      expect(shouldRestart(service(policy), { ...end, stopped: true })).toBe(false);
    });
  }

  it("gives way to RestartPreventExitStatus=, which wins over RestartForceExitStatus=", () => {
    const set = { codes: [9], signals: ["SIGUSR1"] };
    const end = { result: "exit-code" as const, exit: exited(9), stopped: false };
    expect(shouldRestart(service("always", set), end)).toBe(false);
    expect(shouldRestart(service("no", NONE, set), end)).toBe(true);
    expect(shouldRestart(service("always", set, set), end)).toBe(false);
    expect(shouldRestart(service("no", NONE, set), { ...end, stopped: true })).toBe(false);
    expect(shouldRestart(service("no", NONE, set), { ...end, exit: exited(8) })).toBe(false);
    const killed: ProcessExit = { type: "signaled", signal: "SIGUSR1", coreDumped: false };
    expect(shouldRestart(service("no", NONE, set), { ...end, exit: killed })).toBe(true);
  });
});

describe("the pause before a restart", () => {
  it("grows by the same factor from RestartSec= to RestartMaxDelaySec=, in RestartSteps=", () => {
    const steps = { restartMs: 100, restartSteps: 2, restartMaxDelayMs: 10_000 };
    const delays = [1, 2, 3, 4, 100].map((next) => Math.round(restartDelay(steps, next)));
    expect(delays).toEqual([100, 1000, 10_000, 10_000, 10_000]);
    expect(restartDelay({ restartMs: 100 }, 5)).toBe(100);
  });
});
