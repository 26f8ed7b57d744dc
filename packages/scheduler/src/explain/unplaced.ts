import type { DetailedRefusal } from "../filters/index.js";
import type { Kind, UnitNode } from "../model/unit-node.js";
import type { Scheduling } from "../passes/candidates.js";
import { refusalOf } from "../passes/placement.js";
import type { Refusal, Tie, Unplaced } from "../types.js";

/** Limits of the one-line reason: machines per cause, and causes. */
const MACHINES_NAMED = 3;
const CAUSES_NAMED = 4;
/** A generated machine ID is shown by its first eight characters, as fleet does. */
const GENERATED_ID = /^[0-9a-f]{32}$/;

/** Returns each pending unit with every machine's first refusal. */
export function explainUnplaced(waiting: readonly UnitNode[], scheduling: Scheduling): Unplaced[] {
  const { units, machines } = scheduling.cluster;
  const all = machines.sorted();
  const answers = new Map<Kind, Omit<Unplaced, "unit">>();
  return waiting.map((unit) => {
    // A unit with a previous machine or a tie can get different refusals than others of its kind.
    const { tie } = unit.job;
    const kind = unit.assigned === undefined && tie === undefined ? units.kindOf(unit) : undefined;
    let answer = kind && answers.get(kind);
    if (answer === undefined) {
      const refusals = all.flatMap((machine) => refusalOf(unit, machine, scheduling) ?? []);
      const reason = tie === undefined ? summarizeRefusals(refusals) : tiedReason(tie, refusals);
      answer = { reason, refusals: refusals.map(publicRefusal) };
      if (kind !== undefined) answers.set(kind, answer);
    }
    return { unit: unit.name, ...answer };
  });
}

/** Explains a tied unit. Only the refusal of the machine that it is tied to matters. */
function tiedReason({ machine, reason }: Tie, refusals: readonly DetailedRefusal[]): string {
  const own = refusals.filter((refusal) => refusal.machine === machine);
  if (own.length > 0) return `${reason}; ${summarizeRefusals(own)}`;
  return machine === undefined ? reason : `${reason}, which is down`;
}

export function publicRefusal({ machine, option, reason }: DetailedRefusal): Refusal {
  return { machine, option, reason };
}

/** Summarizes refusals, as in "conflicts with web@1.service on n1; draining on n2, n3". */
function summarizeRefusals(refusals: readonly DetailedRefusal[]): string {
  if (refusals.length === 0) return "there are no machines";
  const bySummary = new Map<string, string[]>();
  for (const { summary, machine } of refusals) {
    bySummary.getOrInsert(summary, []).push(machine);
  }
  const causes = [...bySummary].map(([summary, machines]) => `${summary} on ${someOf(machines)}`);
  const shown = causes.slice(0, CAUSES_NAMED).join("; ");
  const hidden = causes.length - CAUSES_NAMED;
  return hidden > 0 ? `${shown}; ${hidden} more ${hidden === 1 ? "reason" : "reasons"}` : shown;
}

function someOf(machines: readonly string[]): string {
  const shown = machines
    .slice(0, MACHINES_NAMED)
    .map((id) => (GENERATED_ID.test(id) ? id.slice(0, 8) : id))
    .join(", ");
  const hidden = machines.length - MACHINES_NAMED;
  return hidden > 0 ? `${shown} and ${hidden} more` : shown;
}
