import type { CallOutcome, SystemCallFilter, SystemCallRule } from "../runtime.js";
import { ARCHITECTURES, type CallTable } from "./call-numbers.js";
import { load, type Program, returns, whenAtLeast, whenEqual, whenMatching } from "./program.js";

/** Offsets in `struct seccomp_data`. */
const NUMBER = 0;
const ARCHITECTURE = 4;

/** On x86-64, call numbers from this value on belong to the x32 ABI. */
const X32 = 0x4000_0000;
const ENOSYS = 38;

/**
 * Compiles a filter to a BPF program (seccomp(2)). Calls of architectures without a table fail with
 * ENOSYS, so that they cannot bypass the filter.
 */
export function compileFilter(filter: SystemCallFilter, machine: string = process.arch): Program {
  const { own, others } = architecturesOf(machine);
  const foreign = Object.values(others).flatMap((table) =>
    whenEqual(table.audit, [...load(NUMBER), ...callsOf(table, filter)]),
  );
  return [
    ...load(ARCHITECTURE),
    ...whenEqual(own.audit, [
      ...load(NUMBER),
      ...whenAtLeast(X32, returns(ENOSYS)),
      ...callsOf(own, filter),
    ]),
    ...foreign,
    ...returns(ENOSYS),
  ];
}

/** Compiles a filter that kills on calls of any architecture but the native and named ones. */
export function compileArchitectures(
  named: readonly string[],
  machine: string = process.arch,
): Program {
  const { own, others } = architecturesOf(machine);
  const allowed = Object.entries(others).filter(([name]) => named.includes(name));
  const calls = named.includes("x32") ? returns("allow") : whenAtLeast(X32, returns("kill"));
  return [
    ...load(ARCHITECTURE),
    ...allowed.flatMap(([, { audit }]) => whenEqual(audit, returns("allow"))),
    ...whenEqual(own.audit, [...load(NUMBER), ...calls, ...returns("allow")]),
    ...returns("kill"),
  ];
}

/** True if a filter denies the calls that it does not list. */
export function isStrict(otherwise: CallOutcome): boolean {
  return otherwise === "kill" || typeof otherwise === "number";
}

function architecturesOf(machine: string): (typeof ARCHITECTURES)[string] {
  const found = ARCHITECTURES[machine];
  // The helper refuses such a machine before anything runs there.
  if (!found) throw new RangeError(`system call filters are not supported on ${machine}`);
  return found;
}

/** A range of consecutive calls with the same rules: one leaf of the binary search. */
interface Run {
  readonly first: number;
  readonly rules: readonly SystemCallRule[] | undefined;
}

/** Dispatches on the call number, which must already be loaded. */
function callsOf({ calls }: CallTable, { rules, otherwise }: SystemCallFilter): Program {
  const byNumber = new Map<number, SystemCallRule[]>();
  for (const number of calls.values()) byNumber.set(number, []);
  for (const rule of rules) {
    for (const name of rule.calls) {
      const number = calls.get(name);
      if (number !== undefined) byNumber.getOrInsert(number, []).push(rule);
    }
  }
  const runs: Run[] = [];
  const highest = Math.max(...calls.values());
  for (let first = 0; first <= highest + 1; first += 1) {
    const found = byNumber.get(first);
    if (first === 0 || !isSame(found, runs.at(-1)?.rules)) runs.push({ first, rules: found });
  }
  return search(runs, otherwise);
}

function isSame(one: Run["rules"], other: Run["rules"]): boolean {
  if (!one || !other) return one === other;
  return one.length === other.length && one.every((rule, index) => rule === other[index]);
}

function search(runs: readonly Run[], otherwise: CallOutcome): Program {
  const middle = runs[runs.length >> 1];
  if (runs.length > 1 && middle) {
    const upper = search(runs.slice(runs.length >> 1), otherwise);
    return [
      ...whenAtLeast(middle.first, upper),
      ...search(runs.slice(0, runs.length >> 1), otherwise),
    ];
  }
  const rules = runs[0]?.rules;
  // A call newer than the table. Programs handle ENOSYS, as on an older kernel.
  if (!rules) return returns(isStrict(otherwise) ? ENOSYS : otherwise);
  return [...rules.flatMap(decide), ...returns(otherwise)];
}

function decide({ when = [], outcome }: SystemCallRule): Program {
  return when.reduceRight<Program>((body, test) => whenMatching(test, body), returns(outcome));
}
