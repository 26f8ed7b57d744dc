import { NodeError } from "../../../errors.js";
import { volumesOf } from "../../../state/ties.js";
import { instanceLike, templateOf } from "./names.js";
import { destroySteps } from "./plan-removal.js";
import { planRevert } from "./plan-revert.js";
import type { Gate, Step } from "./program.js";
import type { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import { isLive, type ProjectState } from "./project-state.js";
import { dependenciesOf, type Wanted } from "./wanted.js";

/** The templates and pods whose services are wanted in another shape. They are replaced together. */
interface Predecessor {
  readonly units: readonly ProjectUnit[];
  /** Several if a pod is split. No other predecessor has one of them. */
  readonly successors: readonly Wanted[];
  /** The task that destroys it, once that is planned. */
  task?: number;
}

/** The part of a service's task that makes room for its new units. */
export interface HandOver {
  readonly steps: readonly Step[];
  /** The earlier task that has made room. */
  readonly after: readonly Gate[];
  /** The other services that the steps stop. The task waits for their conditions too. */
  readonly others: readonly Wanted[];
}

/**
 * The services that join or leave a pod. Their containers keep their names, so the old units must go before
 * the new ones come. That happens as late as an update would, and the new units take over the machines.
 */
export class Regrouping {
  /** The units that are replaced. A pod that a service leaves is replaced whole. */
  readonly units: readonly ProjectUnit[];
  readonly #all: readonly Wanted[];
  readonly #predecessors: readonly Predecessor[];

  constructor(all: readonly Wanted[], { units }: ProjectState) {
    const wantedAs = new Map(
      all.flatMap((one) => one.members.map(({ service }) => [service, one] as const)),
    );
    const templates = new Set<string>();
    for (const { name, service, pod, role, model } of units) {
      const wanted = wantedAs.get(service);
      if (wanted === undefined || role === "one-off") continue;
      const isInPod = pod !== undefined || model?.pod !== undefined;
      const template = templateOf(pod ?? name);
      if ((isInPod || wanted.model.pod) && template !== wanted.unit) templates.add(template);
    }
    this.#all = all;
    const each = [...templates].map((template) => {
      const own = units.filter(({ name, pod }) => templateOf(pod ?? name) === template);
      const successors = new Set(own.flatMap(({ service }) => wantedAs.get(service) ?? []));
      return { units: own, successors: [...successors] };
    });
    this.#predecessors = joinedBySuccessors(each);
    this.units = this.#predecessors.flatMap((one) => one.units);
  }

  /** Throws NodeError if no machine could run the new units, so that the old ones are not stopped in vain. */
  refuseUnplaceable(state: ProjectState): void {
    const running = this.#predecessors.filter(({ units }) => units.some(isLive));
    for (const wanted of running.flatMap(({ successors }) => successors)) {
      refuseUnreachableData(wanted, state);
    }
  }

  /** Returns the services that must come before this one, because those that it stops wait for them. */
  needsOf(wanted: Wanted): Wanted[] {
    const stopped = this.#of(wanted)?.successors ?? [];
    return stopped
      .flatMap(({ model }) => dependenciesOf(model, this.#all))
      .filter((one) => !this.#withDependencies(one).some((each) => stopped.includes(each)));
  }

  /** Returns the machine of each instance: that of its container with data, or else of its owner. */
  machinesOf(wanted: Wanted): Record<string, string> {
    const before = this.#of(wanted)?.units ?? [];
    const rank = ({ model, service }: ProjectUnit): number =>
      2 * Number((model?.container?.volumes.length ?? 0) > 0) + Number(service === wanted.service);
    return Object.fromEntries(
      wanted.instances.flatMap((instance) => {
        const names = wanted.members.map(({ unit }) => instanceLike(unit, instance));
        const [first] = before
          .filter(({ name, target }) => names.includes(name) && target !== undefined)
          .sort((a, b) => rank(b) - rank(a));
        return first?.target && !wanted.model.fleet.global ? [[instance, first.target]] : [];
      }),
    );
  }

  /** Plans the removal of a service's old units as part of the builder's next task. */
  handOver(wanted: Wanted, builder: ProgramBuilder): HandOver {
    const predecessor = this.#of(wanted);
    if (predecessor === undefined) return { steps: [], after: [], others: [] };
    const { units, successors, task } = predecessor;
    if (task !== undefined) return { steps: [], after: [{ task, required: true }], others: [] };
    predecessor.task = builder.tasks.length;
    const others = successors.filter((one) => one !== wanted);
    return { steps: destroySteps(builder, units), after: [], others };
  }

  /** Adds the tasks that bring the old units back if a successor fails. It follows the services' tasks. */
  addReverts(
    builder: ProgramBuilder,
    state: ProjectState,
    hasData: (wanted: Wanted) => boolean,
  ): void {
    for (const { units, successors, task: handOver } of this.#predecessors) {
      const mayRevert = successors.every(({ update }) => update.revert);
      if (handOver === undefined || !mayRevert || !units.some(isLive)) continue;
      const services = successors.flatMap(({ members }) => members.map(({ service }) => service));
      const others = builder.tasks.flatMap(({ service }, index) =>
        index > handOver && services.includes(service) ? index : [],
      );
      const launched = others
        .flatMap((index) => builder.tasks[index]?.steps ?? [])
        .flatMap((step) => (step.type === "await" && step.until !== "gone" ? step.units : []));
      const revert = planRevert({ replaced: units, successors, launched }, state);
      builder.add({
        service: "",
        action: "none",
        deadlineMs: builder.stopMs,
        after: [handOver, ...others].map((task) => ({ task, required: false })),
        steps: [],
        revert: { ...revert, hasData: successors.some(hasData) },
      });
    }
  }

  #of(wanted: Wanted): Predecessor | undefined {
    return this.#predecessors.find(({ successors }) => successors.includes(wanted));
  }

  #withDependencies(wanted: Wanted): Wanted[] {
    const found = new Set([wanted]);
    // The loop also visits the services that it adds.
    for (const { model } of found) {
      for (const other of dependenciesOf(model, this.#all)) found.add(other);
    }
    return [...found];
  }
}

function joinedBySuccessors(all: readonly Predecessor[]): Predecessor[] {
  let joined: Predecessor[] = [];
  for (const next of all) {
    const linked = joined.filter(({ successors }) =>
      successors.some((one) => next.successors.includes(one)),
    );
    const parts = [...linked, next];
    const units = parts.flatMap((one) => one.units);
    const successors = [...new Set(parts.flatMap((one) => one.successors))];
    joined = [...joined.filter((one) => !linked.includes(one)), { units, successors }];
  }
  return joined;
}

function refuseUnreachableData({ service, model }: Wanted, state: ProjectState): void {
  const homes = volumesOf(model).flatMap((volume) => {
    const home = state.homeOf(volume);
    return home ? { ...home, volume } : [];
  });
  const refusal = (reason: string, hint: string): NodeError =>
    new NodeError("project-conflict", `cannot change the pod of ${service}: ${reason}`, { hint });
  const down = homes.find(({ isUp }) => !isUp);
  if (down !== undefined) {
    throw refusal(
      `volume ${down.volume} is on ${down.name}, which is down`,
      `repeat this once ${down.name} is back`,
    );
  }
  const [first] = homes;
  const other = homes.find(({ name }) => name !== first?.name);
  if (first === undefined || other === undefined) return;
  throw refusal(
    `volume ${first.volume} is on ${first.name}, but ${other.volume} is on ${other.name}`,
    `run flotilla volume move ${other.volume} ${first.name} first`,
  );
}

/**
 * Tells whether `--no-recreate` must leave a service out, because its pod has other members than the deployed
 * one. Throws NodeError if other containers would then run than the request asks for.
 */
export function keepsShape(
  wanted: Wanted,
  inactive: readonly string[],
  state: ProjectState,
): boolean {
  const unitOf = (name: string): ProjectUnit | undefined =>
    state.units.find((one) => one.name === name);
  const gainsMember = wanted.instances.some(
    (pod) => unitOf(pod) && wanted.members.some(({ unit }) => !unitOf(instanceLike(unit, pod))),
  );
  if (!gainsMember && new Regrouping([wanted], state).units.length === 0) return false;
  const live = state.units.filter((one) => one.role === "container" && isLive(one));
  for (const { service, instances } of wanted.members) {
    const running = live.filter((one) => one.service === service).map(({ name }) => name);
    const isComplete = instances.every((name) => running.includes(name));
    if (inactive.includes(service) || (isComplete && running.length === instances.length)) continue;
    const message = `cannot ${isComplete ? "scale" : "start"} ${service} without recreating containers: a service joins or leaves its pod`;
    throw new NodeError("project-conflict", message, { hint: "run up without --no-recreate" });
  }
  return true;
}
