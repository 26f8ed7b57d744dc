import { ERROR_NUMBERS, SYSTEM_CALLS } from "@flotilla/units/internal";
import type { CallOutcome, Protection, SystemCallFilter, SystemCallRule } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { accessList } from "./access-list.js";
import { GROUPS } from "./groups.js";
import { restrictions } from "./restrictions.js";

/** Returns a service's system call filters and architectures, if it sets any. */
export function readSystemCalls(
  settings: UnitSettings,
): Pick<Protection, "systemCalls" | "architectures"> {
  const rules = restrictions(settings);
  const filters = [
    filterOf(settings),
    logOf(settings),
    rules.length > 0 ? ({ rules, otherwise: "allow" } as const) : undefined,
  ].filter((filter) => filter !== undefined);
  const architectures = settings.words("Service", "SystemCallArchitectures");
  return {
    ...(filters.length > 0 && { systemCalls: filters }),
    ...(architectures.length > 0 && { architectures }),
  };
}

function filterOf(settings: UnitSettings): SystemCallFilter | undefined {
  const lines = linesOf(settings, "SystemCallFilter");
  const [first] = lines;
  if (first === undefined) return undefined;
  // An allow list implicitly includes the calls that every program needs.
  const list = accessList(first.startsWith("~") ? lines : ["@default", ...lines], callsOf);
  if (!list) return undefined;
  const usual = outcomeOf(settings.last("Service", "SystemCallErrorNumber") ?? "kill");
  if (list.allows) {
    return { rules: [{ calls: [...list.names.keys()], outcome: "allow" }], otherwise: usual };
  }
  const byOutcome = new Map<CallOutcome, string[]>();
  for (const [name, error] of list.names) {
    const outcome = error === undefined ? usual : outcomeOf(error);
    byOutcome.getOrInsert(outcome, []).push(name);
  }
  const rules = [...byOutcome].map(([outcome, calls]): SystemCallRule => ({ calls, outcome }));
  return { rules, otherwise: "allow" };
}

function logOf(settings: UnitSettings): SystemCallFilter | undefined {
  const list = accessList(linesOf(settings, "SystemCallLog"), callsOf);
  if (!list) return undefined;
  const [named, others] = list.allows ? (["log", "allow"] as const) : (["allow", "log"] as const);
  return { rules: [{ calls: [...list.names.keys()], outcome: named }], otherwise: others };
}

function linesOf(settings: UnitSettings, key: string): readonly string[] {
  return settings.all("Service", [key]).map(({ value }) => value);
}

/** Expands a group recursively, or returns the single named call. */
function callsOf(name: string): readonly string[] {
  if (name === "@known") return [...SYSTEM_CALLS];
  const group = GROUPS[name];
  return group === undefined ? [name] : group.split(/\s+/).flatMap(callsOf);
}

function outcomeOf(error: string): CallOutcome {
  return error === "kill" ? "kill" : (ERROR_NUMBERS.get(error) ?? Number(error));
}
