import type { AssignmentNode, Diagnostic, UnitFile, UnitModel } from "@flotilla/units";
import { expandSpecifiers } from "@flotilla/units";
import type { Affinity, Resources, UnitJob, UnitRequests } from "../types.js";
import * as values from "./values.js";

/** Limits per unit. Each entry slows down every search for a machine. */
const AFFINITIES_MAX = 8;
const SPREAD_KEYS_MAX = 4;

/**
 * The sections that may have the options. fleet rejects unknown options in [X-Fleet], so a file
 * that must also work with fleet uses [X-Flotilla].
 */
const SECTIONS = ["X-Fleet", "X-Flotilla"];

/** The placement options in a unit file that fleet did not have. */
export type Placement = Pick<UnitJob, "priority" | "affinity" | "spread"> & {
  /** CPU=, Memory= and Tasks=. Absent values default to the limits in [Service]. */
  readonly requests: Partial<Resources>;
};

/** The parsed options. The last assignment of a scalar wins, and lists accumulate. */
interface Read {
  cpu?: number;
  memory?: number;
  tasks?: number;
  priority?: number;
  affinity: Affinity[];
  spread: string[];
}

/** Each parser stores a valid value in `into`, or returns the problem. */
const OPTIONS: Readonly<Record<string, (value: string, into: Read) => string | undefined>> = {
  CPU: (value, into) => values.scalar(values.cpu(value), (cpu) => (into.cpu = cpu)),
  Memory: (value, into) => values.scalar(values.memory(value), (memory) => (into.memory = memory)),
  Tasks: (value, into) => values.scalar(values.tasks(value), (tasks) => (into.tasks = tasks)),
  Priority: (value, into) =>
    values.scalar(values.priority(value), (priority) => (into.priority = priority)),
  Affinity: (value, into) => {
    if (into.affinity.length === AFFINITIES_MAX) return `at most ${AFFINITIES_MAX} can be given`;
    return values.scalar(values.affinity(value), (affinity) => into.affinity.push(affinity));
  },
  Spread: (value, into) => {
    into.spread.push(...value.split(/\s+/).filter((key) => key !== ""));
    return into.spread.length > SPREAD_KEYS_MAX
      ? `at most ${SPREAD_KEYS_MAX} keys can be given`
      : undefined;
  },
};

/** Names of the options that {@link readPlacement} knows. */
export const PLACEMENT_OPTIONS: readonly string[] = Object.keys(OPTIONS);

/**
 * Reads `CPU=`, `Memory=`, `Tasks=`, `Priority=`, `Affinity=` and `Spread=` from [X-Fleet] and
 * [X-Flotilla], expanding fleet's specifiers (`%n %N %p %i`). An invalid value is reported as an
 * error and ignored.
 *
 * @example
 * ```ts
 * const file = parseUnitFile(text, { file: "web@1.service" });
 * const { placement, diagnostics } = readPlacement(parseUnitName("web@1.service"), file);
 * ```
 */
export function readPlacement(
  name: UnitModel["name"],
  file: UnitFile,
): { readonly placement: Placement; readonly diagnostics: readonly Diagnostic[] } {
  const read: Read = { affinity: [], spread: [] };
  const diagnostics: Diagnostic[] = [];
  for (const assignment of file.assignments) {
    if (!isPlacementOption(assignment)) continue;
    const value = expandSpecifiers(assignment.value, name, undefined, "nNpi").text.trim();
    const problem = OPTIONS[assignment.key]!(value, read);
    if (problem === undefined) continue;
    const message = `${assignment.key}=${value}: ${problem}.`;
    const { valueSpan: span } = assignment;
    diagnostics.push({ code: "bad-value", severity: "error", message, file: file.file, span });
  }
  return { placement: placementOf(read), diagnostics };
}

function isPlacementOption({ section, key }: AssignmentNode): boolean {
  return SECTIONS.includes(section) && Object.hasOwn(OPTIONS, key);
}

function placementOf({ cpu, memory, tasks, priority, affinity, spread }: Read): Placement {
  return {
    requests: {
      ...(cpu === undefined ? {} : { cpu }),
      ...(memory === undefined ? {} : { memory }),
      ...(tasks === undefined ? {} : { tasks }),
    },
    ...(priority === undefined ? {} : { priority }),
    ...(affinity.length === 0 ? {} : { affinity }),
    ...(spread.length === 0 ? {} : { spread: [...new Set(spread)] }),
  };
}

/**
 * Returns a unit's resource requests: its placement options, or else CPUQuota=, MemoryMax= and
 * TasksMax=. CPUWeight= is used if there is neither CPU= nor CPUQuota=.
 *
 * @example
 * ```ts
 * requestsOf({ service: { ...service, cpuQuotaPercent: 50 } }, { requests: {} }); // { cpu: 500 }
 * ```
 */
export function requestsOf(
  { service }: Pick<UnitModel, "service">,
  { requests }: Placement,
): UnitRequests {
  const limits = {
    cpu: service?.cpuQuotaPercent === undefined ? undefined : service.cpuQuotaPercent * 10,
    memory: service?.memoryMaxBytes,
    tasks: service?.tasksMax,
  };
  const all = { ...limits, ...requests };
  const asked = Object.entries(all).filter(([, amount]) => Number.isFinite(amount));
  const amounts: UnitRequests = Object.fromEntries(
    asked.map(([name, amount]) => [name, Math.ceil(amount!)]),
  );
  const { cpuWeight = 0 } = service ?? {};
  return amounts.cpu === undefined && cpuWeight > 0 ? { ...amounts, cpuWeight } : amounts;
}
