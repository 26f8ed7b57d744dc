import type { AutoscalePolicy } from "@flotilla/client";
import type { InstanceObservation } from "@flotilla/cloud/service-scaling";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { progressOf } from "../instances.js";
import { baseOf } from "../policy.js";
import type { UsageSample, UsageSource } from "../usage.js";

/** The parts of the daemon that {@link Sampler} uses. */
export interface SamplerOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly usage: UsageSource;
}

type Reading = UsageSample & { readonly machine: string };

/** Turns the counters of one template's instances into utilisation. It keeps two readings of each. */
export class Sampler {
  readonly #options: SamplerOptions;
  #before = new Map<string, Reading>();
  #latest = new Map<string, Reading>();
  #asked = new Set<string>();

  constructor(options: SamplerOptions) {
    this.#options = options;
  }

  /** Asks each machine once about its serving instances. A silent machine leaves no reading. */
  async collect(names: readonly string[]): Promise<void> {
    const { view, usage } = this.#options;
    const byMachine = new Map<string, string[]>();
    const asked = new Set(names.filter((name) => progressOf(name, view) === 2));
    for (const name of asked) {
      const machine = view.schedule.get(name)!.value.machine;
      if (!byMachine.get(machine)?.push(name)) byMachine.set(machine, [name]);
    }
    const latest = new Map<string, Reading>();
    const answers = [...byMachine].map(async ([machine, units]) => {
      for (const one of await usage(machine, units)) latest.set(one.unit, { ...one, machine });
    });
    await Promise.allSettled(answers);
    [this.#before, this.#latest, this.#asked] = [this.#latest, latest, asked];
  }

  /** Combines an instance's present state with its last two readings. */
  observe(name: string, policy: AutoscalePolicy): InstanceObservation {
    const { view, models } = this.#options;
    const progress = progressOf(name, view);
    if (progress < 2) return { name, state: progress === 0 ? "unplaced" : "starting" };
    if (!this.#asked.has(name)) return { name, state: "warming" };
    const [before, latest] = [this.#before.get(name), this.#latest.get(name)];
    if (latest === undefined) return { name, state: "unmeasured" };
    const isSameRun = before?.machine === latest.machine && before.pid === latest.pid;
    const spentUsec = (latest.cpuUsec ?? Number.NaN) - (before?.cpuUsec ?? Number.NaN);
    if (!isSameRun || spentUsec < 0) return { name, state: "warming" };
    const file = view.units.get(name)?.value;
    const base = file && baseOf(models.get(name, file));
    const used = {
      cpu: (1_000 * spentUsec) / (latest.atUsec - before.atUsec),
      memory: latest.memoryBytes ?? Number.NaN,
    };
    const usage = (["cpu", "memory"] as const)
      .filter((metric) => policy[metric] !== undefined)
      .map((metric) => [metric, (100 * used[metric]) / (base?.[metric] ?? Number.NaN)] as const);
    if (!usage.every(([, percent]) => Number.isFinite(percent))) {
      return { name, state: "unmeasured" };
    }
    return { name, state: "measured", usage: Object.fromEntries(usage) };
  }
}
