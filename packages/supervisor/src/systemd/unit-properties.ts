import { parseSignal } from "@flotilla/units";
import type { ActiveState, LoadState, ServiceResult, UnitStatus, UnitSubState } from "../types.js";

/** Properties of a unit by their names, those of its kind included. */
export type Properties = Readonly<Record<string, unknown>>;

/** systemd's value for "unknown" or "no limit". */
const UNKNOWN = 2 ** 64;
/** `si_code` of a process that exited by itself; see sigaction(2). */
const CLD_EXITED = 1;

const LOAD: Readonly<Record<string, LoadState>> = { stub: "loaded", merged: "loaded" };

/** Converts systemd's properties to this package's unit status. */
export function statusFrom(
  name: string,
  properties: Properties,
  diagnostics: UnitStatus["diagnostics"],
): UnitStatus {
  const text = (key: string): string => String(properties[key] ?? "");
  const number = (key: string): number => Number(properties[key] ?? 0);
  const known = (key: string): number | undefined => {
    const value = number(key);
    return key in properties && value < UNKNOWN ? value : undefined;
  };
  const nextUsec = known("NextElapseUSecRealtime");
  // For systemd, a unit also stops being inactive when the pause before its restart begins.
  const isPaused = text("SubState").startsWith("auto-restart");
  const startedUsec = number(isPaused ? "ExecMainStartTimestamp" : "InactiveExitTimestamp");
  const memory = known("MemoryCurrent");
  const tasks = known("TasksCurrent");
  const cpu = known("CPUUsageNSec");
  const ended = number("ExecMainCode");
  const status = number("ExecMainStatus");
  return {
    name,
    description: text("Description") || name,
    load: LOAD[text("LoadState")] ?? (text("LoadState") as LoadState),
    active: text("ActiveState") as ActiveState,
    sub: text("SubState") as UnitSubState,
    result: (text("Result") || "success") as ServiceResult,
    mainPid: number("MainPID"),
    statusText: text("StatusText"),
    restarts: number("NRestarts"),
    stateChangedAt: Math.round(number("StateChangeTimestamp") / 1000),
    ...(startedUsec > 0 && { startedAt: Math.round(startedUsec / 1000) }),
    ...(number("StatusErrno") > 0 && { statusErrno: number("StatusErrno") }),
    ...(ended === CLD_EXITED && { exitCode: status }),
    ...(ended > CLD_EXITED && { exitSignal: parseSignal(String(status)) ?? String(status) }),
    ...(nextUsec !== undefined && nextUsec > 0 && { nextTriggerAt: nextUsec / 1000 }),
    ...(memory !== undefined && { memoryBytes: memory }),
    ...(tasks !== undefined && { tasks }),
    ...(cpu !== undefined && { cpuUsec: Math.round(cpu / 1000) }),
    diagnostics,
  };
}
