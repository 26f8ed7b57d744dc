import { NodeError } from "../../../errors.js";
import { volumesOf } from "../../../state/placement/ties.js";
import { instanceLike } from "./names.js";
import { destroySteps } from "./plan-removal.js";
import { planRevert } from "./plan-revert.js";
import type { Gate, Step } from "./program.js";
import type { ProgramBuilder } from "./program-builder.js";
import type { ProjectUnit } from "./project-reader.js";
import { groupWithPod, isLive, type ProjectState } from "./project-state.js";
import { reachesData } from "./service-change.js";
import { dependenciesOf, serviceNames, type Wanted } from "./wanted.js";

/** Units that are destroyed together, and the services that take their place. */
interface Replacement {
  readonly oldUnits: readonly ProjectUnit[];
  /** Several if a pod is split. No other replacement has one of them. */
  readonly successors: readonly Wanted[];
  /** The index of the task that destroys the old units, once that is planned. */
  teardownTask?: number;
}

/** The part of a service's task that gets rid of its old units. */
interface Teardown {
  /** The steps that destroy them, unless an earlier task does. */
  readonly steps: readonly Step[];
  /** That earlier task. */
  readonly after: readonly Gate[];
  /** The other services that the steps stop. */
  readonly alsoStops: readonly Wanted[];
}

/**
 * Plans for the services that join or leave a pod. Their containers keep their names, so the old units must be
 * destroyed before the new ones are created. That happens as late as an update would, and the new units take
 * over the machines.
 */
export class Regrouping {
  /** The units to destroy. A pod that a service leaves is destroyed whole. */
  readonly oldUnits: readonly ProjectUnit[];
  readonly #services: readonly Wanted[];
  readonly #state: ProjectState;
  readonly #replacements: readonly Replacement[];

  constructor(services: readonly Wanted[], state: ProjectState) {
    this.#services = services;
    this.#state = state;
    this.#replacements = mergeOverlapping(findReplacements(services, state));
    this.oldUnits = this.#replacements.flatMap(({ oldUnits }) => oldUnits);
  }

  /** Throws NodeError if no machine could run the new units, so that the old ones are not stopped in vain. */
  refuseUnplaceable(): void {
    const running = this.#replacements.filter(({ oldUnits }) => oldUnits.some(isLive));
    for (const wanted of running.flatMap(({ successors }) => successors)) {
      refuseUnreachableData(wanted, this.#state);
    }
  }

  /** Tells whether a service takes the place of old units. It has a way back of its own. */
  replaces(wanted: Wanted): boolean {
    return this.#replacementOf(wanted) !== undefined;
  }

  /** Returns the services to deploy before this one: the dependencies of all that its teardown stops. */
  prerequisitesOf(wanted: Wanted): Wanted[] {
    const stopped = this.#replacementOf(wanted)?.successors ?? [];
    const formsCycle = (dependency: Wanted): boolean =>
      this.#withDependencies(dependency).some((needed) => stopped.includes(needed));

    const dependencies = stopped.flatMap(({ model }) => dependenciesOf(model, this.#services));
    return dependencies.filter((dependency) => !formsCycle(dependency));
  }

  /** Returns the machine for each new instance: that of an old container with volumes, or of the pod's owner. */
  machinesOf(wanted: Wanted): Record<string, string> {
    if (wanted.model.fleet.global) return {};
    const oldUnits = this.#replacementOf(wanted)?.oldUnits ?? [];

    const machines: Record<string, string> = {};
    for (const instance of wanted.instances) {
      const names = wanted.members.map(({ unit }) => instanceLike(unit, instance));
      const placed = oldUnits.filter(({ name, target }) => names.includes(name) && target);
      const withVolumes = placed.filter(({ model }) => model?.container?.volumes.length);
      const candidates = withVolumes.length > 0 ? withVolumes : placed;
      const chosen = candidates.find(({ service }) => service === wanted.service) ?? candidates[0];
      if (chosen?.target) machines[instance] = chosen.target;
    }
    return machines;
  }

  /** Plans the removal of a service's old units. The result must become part of the builder's next task. */
  planTeardown(wanted: Wanted, builder: ProgramBuilder): Teardown {
    const replacement = this.#replacementOf(wanted);
    if (replacement === undefined) return { steps: [], after: [], alsoStops: [] };

    const { oldUnits, successors, teardownTask } = replacement;
    if (teardownTask !== undefined) {
      return { steps: [], after: [{ task: teardownTask, required: true }], alsoStops: [] };
    }

    replacement.teardownTask = builder.tasks.length;
    const alsoStops = successors.filter((successor) => successor !== wanted);
    return { steps: destroySteps(builder, oldUnits), after: [], alsoStops };
  }

  /** Adds the tasks that bring the old units back if a successor fails. Call it after adding the services. */
  addReverts(builder: ProgramBuilder): void {
    for (const { oldUnits, successors, teardownTask } of this.#replacements) {
      const mayRevert = successors.every(({ update }) => update.revert);
      if (teardownTask === undefined || !mayRevert || !oldUnits.some(isLive)) continue;

      // Find the successors' other tasks, and the containers that these wait for.
      const names = serviceNames(successors);
      const laterTasks = builder.tasks.flatMap(({ service }, index) =>
        index > teardownTask && names.includes(service) ? index : [],
      );
      const launched = laterTasks
        .flatMap((index) => builder.tasks[index]?.steps ?? [])
        .flatMap((step) => (step.type === "await" && step.until !== "gone" ? step.units : []));

      const revert = planRevert({ replaced: oldUnits, successors, launched }, this.#state);
      const hasData = successors.some((wanted) => reachesData(wanted, this.#services, this.#state));
      const isForced = successors.every(({ update }) => update.forceRevert);
      builder.add({
        service: "",
        action: "none",
        deadlineMs: builder.stopMs,
        after: [teardownTask, ...laterTasks].map((task) => ({ task, required: false })),
        steps: [],
        revert: { ...revert, hasData, isForced },
      });
    }
  }

  #replacementOf(wanted: Wanted): Replacement | undefined {
    return this.#replacements.find(({ successors }) => successors.includes(wanted));
  }

  /** Returns a service with its direct and indirect dependencies. */
  #withDependencies(wanted: Wanted): Wanted[] {
    const found = new Set([wanted]);
    // The loop also visits the services that it adds.
    for (const { model } of found) {
      for (const dependency of dependenciesOf(model, this.#services)) found.add(dependency);
    }
    return [...found];
  }
}

/** Returns a replacement for each deployed template or pod with a service that joins or leaves a pod. */
function findReplacements(services: readonly Wanted[], { units }: ProjectState): Replacement[] {
  const wantedByService = new Map<string, Wanted>();
  for (const wanted of services) {
    for (const { service } of wanted.members) wantedByService.set(service, wanted);
  }

  const oldTemplates = new Set<string>();
  for (const unit of units) {
    const { service, pod, role, model } = unit;
    const wanted = wantedByService.get(service);
    if (wanted === undefined || role === "one-off") continue;

    const hasPod = pod !== undefined || model?.pod !== undefined;
    const getsPod = wanted.model.pod !== undefined;
    const template = groupWithPod(unit, units);
    if ((hasPod || getsPod) && template !== wanted.unit) oldTemplates.add(template);
  }

  return [...oldTemplates].map((template) => {
    const oldUnits = units.filter((unit) => groupWithPod(unit, units) === template);
    const successors = oldUnits.flatMap(({ service }) => wantedByService.get(service) ?? []);
    return { oldUnits, successors: [...new Set(successors)] };
  });
}

/** Merges the replacements that share a successor, as when two services form one pod. */
function mergeOverlapping(replacements: readonly Replacement[]): Replacement[] {
  let merged: Replacement[] = [];
  for (const next of replacements) {
    const overlaps = ({ successors }: Replacement): boolean =>
      successors.some((successor) => next.successors.includes(successor));
    const separate = merged.filter((replacement) => !overlaps(replacement));
    const parts = [...merged.filter(overlaps), next];

    const oldUnits = parts.flatMap((part) => part.oldUnits);
    const successors = [...new Set(parts.flatMap((part) => part.successors))];
    merged = [...separate, { oldUnits, successors }];
  }
  return merged;
}

/** Throws NodeError unless all existing volumes of a service or pod are on one machine, which is up. */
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
export function isBlockedByNoRecreate(
  wanted: Wanted,
  inactive: readonly string[],
  state: ProjectState,
): boolean {
  if (wanted.recreate !== "never") return false;

  const exists = (name: string): boolean => state.units.some((unit) => unit.name === name);
  const lacksMember = (pod: string): boolean =>
    wanted.members.some(({ unit }) => !exists(instanceLike(unit, pod)));
  const gainsMember = wanted.instances.filter(exists).some(lacksMember);
  if (!gainsMember && findReplacements([wanted], state).length === 0) return false;

  const live = state.units.filter((unit) => unit.role === "container" && isLive(unit));
  for (const { service, instances } of wanted.members) {
    const running = live.filter((unit) => unit.service === service).map(({ name }) => name);
    const needsStart = instances.some((name) => !running.includes(name));
    const isAsRequested = !needsStart && running.length === instances.length;
    if (isAsRequested || inactive.includes(service)) continue;

    const message = `cannot ${needsStart ? "start" : "scale"} ${service} without recreating containers: a service joins or leaves its pod`;
    throw new NodeError("project-conflict", message, { hint: "run up without --no-recreate" });
  }
  return true;
}
