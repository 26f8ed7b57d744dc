import type { AutoscalePolicy, Autoscaler } from "@flotilla/client";
import { isValidUnitName, parseUnitName } from "@flotilla/units";
import { AUTOSCALE_LIMITS } from "@flotilla/units/internal";
import { NodeError } from "../../errors.js";
import { fixedNameHint } from "../../state/units/fixed-names.js";
import type { ParsedUnit, UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { TrackedNames } from "../../state/view/tracked-names.js";
import { fileOf, type NumberedInstance } from "./instances.js";

const DEFAULTS = { min: 1, intervalMs: 15_000, upWindowMs: 30_000, downWindowMs: 300_000 };

/** Instances are added only above 110% of the target, so that much must be within the limit. */
const HEADROOM_PERCENT = 110;

const METRICS = {
  cpu: { label: "CPU", hint: "add CPU=0.25 to [X-Flotilla], or CPUQuota= to [Service]" },
  memory: { label: "memory", hint: "add Memory=256M to [X-Flotilla], or MemoryMax= to [Service]" },
} as const;

/** A policy and its origin. */
export type ActivePolicy = Pick<Autoscaler, "policy" | "source">;

/** A policy without its defaults. */
type GivenPolicy = Partial<AutoscalePolicy> & Pick<AutoscalePolicy, "max">;

/** Fills in the defaults. */
export function withDefaults(policy: GivenPolicy): AutoscalePolicy {
  return { ...DEFAULTS, ...policy };
}

/** Returns the bounds and targets as text: `2 to 20 instances, CPU 60%`. */
export function policyText({ min, max, cpu, memory }: AutoscalePolicy): string {
  const targets = [cpu && `CPU ${cpu}%`, memory && `memory ${memory}%`].filter(Boolean);
  return [`${min} to ${max} instances`, ...targets].join(", ");
}

function limitsOf({ model }: ParsedUnit): Record<keyof typeof METRICS, number> {
  const { cpuQuotaPercent = Infinity, memoryMaxBytes = Infinity } = model?.service ?? {};
  return { cpu: cpuQuotaPercent * 10, memory: memoryMaxBytes };
}

/** Returns the meaning of 100% for a unit: its reservations, or its limits if it reserves nothing. */
export function baseOf(unit: ParsedUnit): Autoscaler["base"] {
  const amounts = Object.entries(limitsOf(unit)).map(([metric, limit]): [string, number] => [
    metric,
    unit.placement.requests[metric as keyof typeof METRICS] || limit,
  ]);
  return Object.fromEntries(amounts.filter(([, amount]) => amount > 0 && amount < Infinity));
}

/** Throws NodeError `bad-unit` if a policy cannot work for a unit file and its instances. */
export function checkPolicy(
  template: string,
  policy: GivenPolicy,
  unit: ParsedUnit,
  instances: readonly NumberedInstance[] = [],
): void {
  const refuse = (cause: string, hint: string): never => {
    throw new NodeError("bad-unit", `cannot autoscale ${template}: ${cause}`, { hint });
  };
  const { service, fleet, pod, container } = unit.model ?? {};
  if (pod ?? container?.pod) refuse("pods are not supported", "use flotilla scale");
  if (service === undefined || service.type === "oneshot") {
    refuse("it is not a long-running service", "use flotilla scale");
  }
  if (fleet?.global) refuse("it runs on every machine", "remove Global=");
  const [fixedName] = unit.fixedNames ?? [];
  if (fixedName !== undefined && policy.max > 1) {
    refuse(`only one container can have the name ${fixedName}`, fixedNameHint(unit));
  }
  const last = instances.at(-1);
  if (last !== undefined && last.number > AUTOSCALE_LIMITS.count.max) {
    refuse(
      `${last.name} is not numbered from 1`,
      "the autoscaler names instances 1, 2, 3 and so on",
    );
  }
  const [bases, limits] = [baseOf(unit), limitsOf(unit)];
  for (const metric of ["cpu", "memory"] as const) {
    const { label, hint } = METRICS[metric];
    const [target, base] = [policy[metric], bases[metric]];
    if (target === undefined) continue;
    if (base === undefined) {
      refuse(
        `the ${label} target is a percentage of a reservation or limit, and it has none`,
        hint,
      );
    }
    const highest = Math.ceil((limits[metric] * 100 * 100) / (base! * HEADROOM_PERCENT)) - 1;
    if (target > highest) {
      const cause = `its ${label} limit keeps it from exceeding the target of ${target}% by a tenth`;
      refuse(cause, `use a target of at most ${highest}%, or raise the limit`);
    }
  }
}

/** Finds the policies in records and unit files. The cost depends only on autoscaled units. */
export class Policies {
  readonly #view: ClusterView;
  readonly #models: UnitModels;
  readonly #declaring: TrackedNames;

  constructor(view: ClusterView, models: UnitModels) {
    this.#view = view;
    this.#models = models;
    this.#declaring = new TrackedNames(view, "units", (name) => {
      return (
        !!view.units.get(name)?.value.content.includes("AutoscaleMax") && isValidUnitName(name)
      );
    });
  }

  /** Returns the templates that have a record, or a file that may declare a policy. */
  candidates(): Set<string> {
    const templates = new Set([...this.#view.records.autoscaler.keys()].filter(isValidUnitName));
    for (const name of this.#declaring.current()) {
      templates.add(parseUnitName(name).template ?? name);
    }
    return templates;
  }

  /** Returns the parsed file for new instances of a template. */
  unitOf(template: string): ParsedUnit | undefined {
    const file = fileOf(template, this.#view);
    return file && this.#models.get(file.name, file.unit);
  }

  /** Returns the policy in a template's file. */
  declared(template: string): AutoscalePolicy | undefined {
    const declared = this.unitOf(template)?.model?.flotilla.autoscale;
    return declared && withDefaults(declared);
  }

  /** Returns the policy that applies to a template. */
  of(template: string): ActivePolicy | undefined {
    const stored = this.#view.records.autoscaler.get(template)?.value.policy;
    if (stored !== undefined) return { policy: stored, source: "api" };
    const policy = this.declared(template);
    return policy && { policy, source: "file" };
  }
}
