import type { ServiceContext } from "./context.js";
import { readMapping } from "./extension.js";
import type { ConvertedService } from "./types.js";

const PATH = ["x-flotilla", "autoscale"];

/** The unit key of each Compose key. The unit parser validates the values. */
const KEYS = {
  min: "AutoscaleMin",
  max: "AutoscaleMax",
  cpu: "AutoscaleCPU",
  memory: "AutoscaleMemory",
  interval: "AutoscaleInterval",
  up_window: "AutoscaleUpWindow",
  down_window: "AutoscaleDownWindow",
} as const;

const TARGETS = [
  { key: "cpu", base: "X-Flotilla.CPU", resource: "cpus" },
  { key: "memory", base: "X-Flotilla.Memory", resource: "memory" },
] as const;

/** Converts `x-flotilla.autoscale`, and returns its bounds. Call it after the resources are written. */
export function writeAutoscale(context: ServiceContext): ConvertedService["autoscale"] {
  const { extension, mode, unit } = context;
  if (extension.autoscale === undefined || extension.autoscale === null) return undefined;
  const problems: Parameters<typeof unit.refuse>[] = [];
  const refuse: typeof unit.refuse = (...problem) => void problems.push(problem);
  const given = readMapping(extension.autoscale, Object.keys(KEYS), PATH, refuse);
  if (mode !== "replicated") refuse(PATH, "a global service or a job cannot be autoscaled");
  if (given["max"] === undefined) refuse(PATH, "max is missing", "add max: 10");
  if (TARGETS.every(({ key }) => given[key] === undefined)) {
    refuse(PATH, "a target is missing", "add cpu: 60 or memory: 70");
  }
  for (const { key, base, resource } of TARGETS) {
    if (given[key] === undefined || unit.values(base).length > 0) continue;
    const message = "it is a percentage of a reservation or limit, and the service has none";
    refuse([...PATH, key], message, `set deploy.resources.reservations.${resource}`);
  }
  for (const [key, value] of Object.entries(given)) {
    if (typeof value === "object" || value === "") refuse([...PATH, key], "expected a value");
  }
  for (const problem of problems) unit.refuse(...problem);
  if (problems.length > 0) return undefined;
  for (const [key, name] of Object.entries(KEYS)) {
    if (given[key] === undefined) continue;
    // `plain` would escape a percent sign.
    const text = `${given[key]}`.replace(/^(\d+) ?%$/, "$1");
    unit.plain(`X-Flotilla.${name}`, text, [...PATH, key]);
  }
  return { min: Number(given["min"] ?? 1), max: Number(given["max"]) };
}
