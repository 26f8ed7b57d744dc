import { NEEDS, namedBy, type UnitModel } from "@flotilla/units";
import { isClusterTimer, servedBy, triggeredBy } from "../../../state/runs/launch.js";
import type { ProjectState } from "./project-state.js";
import type { Wanted } from "./wanted.js";

/**
 * Orders the services of an `up` by systemd's dependencies and by MachineOf=.
 *
 * A unit gets its file after those that it starts after. The exception is a group of units whose leader has
 * no machine yet. That leader is launched last, so that the group is placed at once. Its machine then starts
 * it in one transaction, which runs each job once.
 */
export class StartOrder {
  readonly #services: readonly Wanted[];
  /** By the name of each unit, and of each container in a pod. */
  readonly #byUnit = new Map<string, Wanted>();
  /** The units that have a machine. */
  readonly #placed: ReadonlySet<string>;
  /** The units that a timer launches, once the deployment has ended. */
  readonly #timed: ReadonlySet<string | undefined>;
  readonly #predecessors = new Map<Wanted, Wanted[]>();

  constructor(services: readonly Wanted[], { units }: ProjectState, retired: readonly string[]) {
    this.#services = services;
    for (const wanted of services) {
      for (const { unit } of [wanted, ...wanted.members]) this.#byUnit.set(unit, wanted);
    }
    const placed = units.filter(({ target, desired }) => target && desired !== "inactive");
    this.#placed = new Set(placed.map(({ name }) => name));

    const started = services.filter(({ onDemand }) => !onDemand);
    const untouched = units
      .filter(({ desired }) => desired === "launched")
      .filter(({ name, service }) => !this.#byUnit.has(name) && !retired.includes(service));
    this.#timed = new Set([...started, ...untouched].map(({ model }) => model?.timer?.unit));
  }

  /** Returns the services that get their files before this one. They may form a cycle. */
  predecessorsOf(wanted: Wanted): Wanted[] {
    const known = this.#predecessors.get(wanted);
    if (known !== undefined) return known;

    const template = this.#named([servedBy(wanted.model)]);
    const all = new Set([...template, ...this.#findPredecessors(wanted)]);
    const others = [...all].filter((other) => other !== wanted);
    this.#predecessors.set(wanted, others);
    return others;
  }

  /** Tells whether a unit gets its machine together with its leader. */
  isBeingPlaced(wanted: Wanted): boolean {
    return this.#lacksMachine(wanted) && this.#lacksMachine(this.#leaderOf(wanted));
  }

  /** Tells whether a timer launches a unit. */
  isTimed(unit: string): boolean {
    return this.#timed.has(unit);
  }

  #findPredecessors(wanted: Wanted): Wanted[] {
    const leader = this.#leaderOf(wanted);

    // A unit that has a machine, or whose leader has one, follows the order of starts.
    if (!this.isBeingPlaced(wanted)) {
      const earlier = this.#startsAfter(wanted);
      return this.#lacksMachine(leader) ? [leader, ...earlier] : earlier;
    }

    // In a group without a machine, only the leader waits.
    if (leader !== wanted) return [];
    const follows = (other: Wanted): boolean => this.#leaderOf(other) === wanted;
    return [
      ...this.#services.filter((other) => follows(other) && this.isBeingPlaced(other)),
      ...this.#startsAfter(wanted).filter((other) => !follows(other)),
    ];
  }

  #startsAfter(wanted: Wanted): Wanted[] {
    const { name, timer } = wanted.model;
    if (name.isTemplate) {
      // `flotilla scale` must not get a file with which an instance has failed.
      return this.#services.filter(({ model }) => model.name.template === name.name);
    }
    if (wanted.onDemand) return [];

    const models = modelsOf(wanted);
    const after = this.#named(models.flatMap(({ unit }) => unit.after));
    const before = this.#services.filter((other) =>
      this.#named(modelsOf(other).flatMap(({ unit }) => unit.before)).includes(wanted),
    );
    // The machine would start a unit on demand with whichever file it has.
    const startable = this.#named(models.flatMap(startedBy)).filter(({ onDemand }) => onDemand);
    return [...after, ...before, ...startable, ...this.#named([timer?.unit])];
  }

  /** Follows MachineOf= to a unit that follows no other of these. */
  #leaderOf(wanted: Wanted): Wanted {
    const chain = new Set([wanted]);
    // The loop also visits the units that it adds.
    for (const { model } of chain) {
      const [followed] = this.#named([...model.fleet.machineOf, triggeredBy(model)]);
      if (followed !== undefined) chain.add(followed);
    }
    return [...chain].at(-1) ?? wanted;
  }

  #lacksMachine({ unit, model }: Wanted): boolean {
    const needsOne = !model.name.isTemplate && !model.fleet.global && !isClusterTimer(model);
    return needsOne && !this.#placed.has(unit);
  }

  #named(units: readonly (string | undefined)[]): Wanted[] {
    return units.flatMap((unit = "") => this.#byUnit.get(unit) ?? []);
  }
}

function modelsOf({ model, members }: Wanted): UnitModel[] {
  return model.pod ? [model, ...members.map((member) => member.model)] : [model];
}

/** Lists the units that a unit may start. */
function startedBy(model: UnitModel): string[] {
  const { wants, upholds, onFailure, onSuccess } = model.unit;
  const triggered = triggeredBy(model) ?? [];
  return [namedBy(model, NEEDS), wants, upholds, onFailure, onSuccess, triggered].flat();
}
