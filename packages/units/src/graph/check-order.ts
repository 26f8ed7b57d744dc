import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { ORDER_OPTIONS } from "../known-options.js";
import { mountsOfPath } from "../names/mangle.js";
import type { UnitFile } from "../syntax/tree.js";
import type { Diagnostic, Span, UnitModel } from "../types.js";
import { expandSpecifiers } from "../values/specifiers.js";
import { dependencyGraph, orderingCycles } from "./graph.js";

/** A unit and the files that it was read from: its own, then its drop-ins. */
export interface UnitWithFiles {
  readonly unit: UnitModel;
  readonly files: readonly UnitFile[];
}

/** Options for `checkOrder`. */
export interface OrderOptions {
  /** The cycles to report, from `orderingCycles` on a fuller graph than the units alone give. */
  readonly cycles?: readonly (readonly string[])[];
  /** Resolves an alias to the unit's primary name. By default there are no aliases. */
  readonly nameOf?: (name: string) => string;
}

/**
 * Returns a diagnostic for each ordering cycle, at one of the lines that cause it, preferably in
 * its first unit. Cycles span several units, so `checkUnit` cannot detect them.
 *
 * @example
 * ```ts
 * const unit = (name, after) => {
 *   const file = parseUnitFile(`[Unit]\nAfter=${after}\n`, { file: name });
 *   return { unit: loadUnit(name, file).unit, files: [file] };
 * };
 * checkOrder([unit("a.target", "b.target"), unit("b.target", "a.target")])[0].code; // "ordering-cycle"
 * ```
 */
export function checkOrder(
  units: readonly UnitWithFiles[],
  options: OrderOptions = {},
): readonly Diagnostic[] {
  warnOfUnknownOptions("checkOrder", options, ORDER_OPTIONS);
  const { cycles = orderingCycles(dependencyGraph(units.map(({ unit }) => unit))) } = options;
  const { nameOf = (name) => name } = options;
  const byName = new Map(units.map((one) => [one.unit.name.name, one]));
  return cycles.flatMap((cycle) => {
    const steps = cycle.map((name, index) => {
      const next = cycle[(index + 1) % cycle.length]!;
      const place =
        findOrder(byName.get(name), "Before", next, nameOf) ??
        findOrder(byName.get(next), "After", name, nameOf);
      return { place, ends: [next, name] };
    });
    const start = cycle.flatMap((name) => byName.get(name) ?? [])[0];
    if (start === undefined) return [];
    const isOwn = ({ file }: Place): boolean => start.files.some((one) => one.file === file);
    const places = steps
      .flatMap(({ place }) => place ?? [])
      .toSorted((a, b) => Number(isOwn(b)) - Number(isOwn(a)));
    const [first = startOf(start), ...others] = places;
    const byDefault = steps
      .flatMap(({ place, ends }) => (place === undefined ? ends : []))
      .find((name) => byName.get(name)?.unit.unit.defaultDependencies);
    const ways = [
      ...others.map(({ file, span }) => `the one in ${file}:${span.start.line}`),
      ...(byDefault === undefined ? [] : [`set DefaultDependencies=no in ${byDefault}`]),
    ];
    const order = [...cycle, cycle[0]].join(" before ");
    return {
      code: "ordering-cycle",
      severity: "warning",
      message: `${order}: systemd drops one of these start jobs.`,
      hint: `Remove this dependency${ways.map((way) => `, or ${way}`).join("")}.`,
      ...first,
    };
  });
}

interface Place {
  readonly file: string;
  readonly span: Span;
}

function startOf({ files }: UnitWithFiles): Place {
  const start = files[0]!.position(0);
  return { file: files[0]!.file, span: { start, end: start } };
}

/** Finds the assignment that orders a unit before or after `to`. */
function findOrder(
  from: UnitWithFiles | undefined,
  key: "After" | "Before",
  to: string,
  nameOf: (name: string) => string,
): Place | undefined {
  for (const file of from?.files.toReversed() ?? []) {
    for (const one of file.assignments.toReversed()) {
      const isPath = key === "After" && one.key === "RequiresMountsFor";
      if (one.section !== "Unit" || (one.key !== key && !isPath)) continue;
      for (const { 0: word, index } of one.value.matchAll(/[^\s"']+/g)) {
        const { text } = expandSpecifiers(word, from!.unit.name);
        if (isPath ? !mountsOfPath(text).includes(to) : nameOf(text) !== to) continue;
        return { file: file.file, span: one.spanInValue(index, word.length) };
      }
    }
  }
  return undefined;
}
