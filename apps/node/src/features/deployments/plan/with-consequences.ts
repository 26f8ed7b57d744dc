import type { Consequence } from "@flotilla/client";
import type { Program } from "./program.js";

/** Adds consequences to a program's plan, each name once. A submission must accept them all. */
export function withConsequences(program: Program, added: readonly Consequence[]): Program {
  if (added.length === 0) return program;
  const all = [...(program.plan.consequences ?? []), ...added];
  const consequences = [...new Map(all.map((each) => [each.name, each])).values()];
  return { ...program, plan: { ...program.plan, consequences } };
}
