import { type DependencyGraph, dependencyGraph, formatDot, withNames } from "@flotilla/units";
import { Exit } from "../../errors.js";
import { isDataFormat, showData } from "../../output/output.js";
import { findCycles, loadWithNamed } from "./order.js";
import { loadNamed, openStore, reportMissing, type StoreOptions } from "./stored.js";
import { printError, printOut } from "./terminal.js";

export interface GraphOptions extends StoreOptions {
  readonly output: string;
  readonly failOn: string;
}

/**
 * `units graph`: prints the dependencies and ordering cycles of units. It exits with 1 for a
 * missing unit, and for a cycle unless `--fail-on never` is given.
 */
export async function graph(names: readonly string[], options: GraphOptions): Promise<void> {
  const store = openStore(options);
  const named = loadNamed(store, names);
  const missing = named.filter(({ state }) => state === "not-found");
  for (const unit of missing) await reportMissing(unit);
  const all =
    names.length === 0
      ? store.names.filter((name) => !name.includes("@."))
      : named.map(({ name }) => name);
  const { units, nameOf } = loadWithNamed((name) => store.load(name), all);
  for (const { name, state, diagnostics } of units) {
    if (state !== "bad-setting") continue;
    const why = diagnostics.find(({ severity }) => severity === "error")?.message ?? "";
    await printError(`${name} is skipped: ${why}\n`);
  }
  const models = units.flatMap(({ unit }) => (unit === undefined ? [] : withNames(unit, nameOf)));
  const found = dependencyGraph(models);
  const cycles = findCycles(models);
  await printOut(await show(found, cycles, options.output));
  if (options.output === "dot") {
    for (const cycle of cycles) await printError(`${cycleText(cycle)}\n`);
  }
  const fails = cycles.length > 0 && options.failOn !== "never";
  if (fails || missing.length > 0) throw new Exit(1);
}

async function show(
  found: DependencyGraph,
  cycles: readonly (readonly string[])[],
  output: string,
): Promise<string> {
  if (isDataFormat(output)) return showData({ ...found, cycles }, output);
  if (output === "dot") return formatDot(found);
  const lines = found.edges.map(({ from, kind, to }) => `${from} ${kind} ${to}`);
  return [...lines, ...cycles.map(cycleText)].map((line) => `${line}\n`).join("");
}

function cycleText(cycle: readonly string[]): string {
  return `cycle: ${[...cycle, cycle[0]].join(" before ")}`;
}
