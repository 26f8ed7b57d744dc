import type { ServiceUpdate } from "@flotilla/client";
import { formatDiagnostic, parseUnitName, type UnitModel } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import { NodeError } from "../../../errors.js";
import type { Desired } from "../../../state/records.js";
import { isClusterTimer } from "../../../state/runs/launch.js";
import { containerFactsOf, factsOf } from "../../../state/units/definitions.js";
import { mayBeUnitOf } from "../../../state/units/project-of-file.js";
import type { ParsedUnit } from "../../../state/units/unit-models.js";
import { instanceLike, isTimer, replicaOf, templateOf } from "./names.js";
import { conditionsOf, DEFAULT_UPDATE, type ProjectState } from "./project-state.js";
import type { DefinedService } from "./request.js";

/** A service of a request. Only one that a rollback reads from a revision has the additional fields. */
export interface RestoredService extends DefinedService {
  /** It keeps the digests of its pins, and undoes an update that is in progress. */
  readonly isRestored?: boolean;
  /** The desired states of its instances and its timer, if not all are to run, as in a rollback with data. */
  readonly desired?: Readonly<Record<string, Desired>>;
}

/** A service that has containers: an ordinary one, or one in a pod. */
export interface Member {
  readonly service: string;
  /** Its template, or its global unit. */
  readonly unit: string;
  readonly model: UnitModel;
  /** Its `container_name`. */
  readonly containerName?: string | undefined;
  readonly instances: readonly string[];
}

/** A service or a pod that a request wants, with the facts that its file gives. */
export interface Wanted extends RestoredService {
  /** A pod has the name of the service that owns it. */
  readonly service: string;
  /** The folder that its file is from, if any. */
  readonly folder: string | undefined;
  readonly model: UnitModel;
  readonly update: ServiceUpdate;
  readonly isAutoscaled: boolean;
  /** The services in its pod, or else the service itself. */
  readonly members: readonly Member[];
  /** The containers of its members that stay stopped, although other replicas run. */
  readonly stopped: readonly string[];
  /** Present for a job without a schedule: the volumes that it can change. */
  readonly jobVolumes?: readonly string[];
}

/** Reads a service's definition. Throws NodeError if it is invalid, or not one of the project's. */
export function readWanted(
  given: RestoredService,
  state: ProjectState,
  keptStopped: readonly string[] = [],
): Wanted {
  const { unit, definition, timer, update = DEFAULT_UPDATE } = given;
  const { model, service, folder } = checkDefinition(definition, state);
  if (folder === undefined) checkUnitNames(given);
  else checkSingleUnit(given);
  checkTimer(given, service, state);

  const bounds = state.boundsOf(unit) ?? model.flotilla.autoscale;
  const hasReplicas = model.name.isTemplate && given.instances.length > 0;
  const isAutoscaled = bounds !== undefined && hasReplicas && timer === undefined;
  const keepsCount = isAutoscaled && given.desired === undefined;
  const instances = keepsCount
    ? autoscaledInstances(given, service, bounds, state)
    : given.instances;

  const members = containerFactsOf(definition).map((facts): Member => {
    const name = facts.model?.name.name ?? unit;
    const member = checkFacts(name, facts, state);
    return {
      service: member.service,
      unit: name,
      model: member.model,
      containerName: facts.containerName,
      instances: instances.map((instance) => instanceLike(name, instance)),
    };
  });

  // A client may have started one of them since the request was made.
  const stopped = members
    .flatMap((member) => member.instances)
    .filter((name) => keptStopped.includes(name))
    .filter((name) => state.units.find((stored) => stored.name === name)?.desired !== "launched");
  return { ...given, service, folder, model, update, instances, isAutoscaled, members, stopped };
}

/** Throws NodeError unless the service is a template with numbered instances, or a single unit. */
function checkUnitNames({ unit, instances }: DefinedService): void {
  const isInstance = (name: string): boolean => {
    if (!unit.includes("@.")) return name === unit;
    return (replicaOf(name) ?? 0) > 0 && templateOf(name) === unit;
  };
  const foreign = instances.find((name) => !isInstance(name));
  if (foreign !== undefined) {
    throw new NodeError("bad-request", `services: ${foreign} is not an instance of ${unit}`);
  }

  if (templateOf(unit) !== unit || !unit.endsWith(".service")) {
    throw new NodeError("bad-request", `services: cannot deploy a unit such as ${unit}`);
  }
}

/** Throws NodeError unless a unit is its own only instance, or a template without any. */
function checkSingleUnit({ unit, instances }: DefinedService): void {
  const expected = parseUnitName(unit).isTemplate ? [] : [unit];
  if (instances.join() === expected.join()) return;
  throw new NodeError("bad-request", `services: ${unit} cannot have these instances`, {
    hint: "in a folder, each instance is a service of its own",
  });
}

/** Throws NodeError if the given timer is another kind of unit, or belongs to another service. */
function checkTimer({ timer }: DefinedService, service: string, state: ProjectState): void {
  if (timer === undefined) return;

  const owner = checkDefinition(timer.definition, state).service;
  if (owner === service && isTimer(timer.unit)) return;
  throw new NodeError("bad-request", `services: ${timer.unit} is not a timer of ${service}`);
}

/** Returns the names of these services, with all members of each pod. A folder's pod has a name of its own. */
export function serviceNames(services: readonly Wanted[]): string[] {
  return services.flatMap(({ service, members }) => {
    const names = members.map((member) => member.service);
    return names.includes(service) ? names : [...names, service];
  });
}

/** Returns those of the wanted services that a file waits for. */
export function dependenciesOf(model: UnitModel, services: readonly Wanted[]): Wanted[] {
  const needed = conditionsOf(model).map(({ unit }) => unit);
  return services.filter(({ members }) => members.some(({ unit }) => needed.includes(unit)));
}

/** Returns the desired state of a unit that waits to be started. A timer of the cluster needs no machine. */
export function idleStateOf({ model }: Pick<Wanted, "model">): Desired {
  return isClusterTimer(model) ? "inactive" : "loaded";
}

/** Loads a definition. Throws NodeError `bad-unit` if it is invalid or not the project's. */
export function checkDefinition(
  definition: UnitDefinition,
  state: Pick<ProjectState, "project">,
): Pick<Wanted, "model" | "service" | "folder"> {
  return checkFacts(definition.name, factsOf(definition), state);
}

function checkFacts(
  name: string,
  { model, compose, folder, diagnostics }: ParsedUnit,
  { project }: Pick<ProjectState, "project">,
): Pick<Wanted, "model" | "service" | "folder"> {
  if (model === undefined) {
    throw new NodeError("bad-unit", `${name} is not a valid unit`, {
      diagnostics: diagnostics.map((diagnostic) => formatDiagnostic(diagnostic)),
    });
  }
  if (compose?.project === project && mayBeUnitOf(project, name, { folder })) {
    return { model, service: compose.service, folder };
  }
  throw new NodeError("bad-unit", `${name} is not a unit of project ${project}`, {
    hint: `its name must start with ${project}-, and [X-Compose] must have Project=${project} and Service=`,
  });
}

/** Returns an autoscaled service's instances: as many as it has or `--scale` asks for, within its bounds. */
function autoscaledInstances(
  { unit, instances, scaled }: DefinedService,
  service: string,
  { min = 1, max }: { readonly min?: number; readonly max: number },
  { units }: ProjectState,
): string[] {
  if (scaled && (instances.length < min || instances.length > max)) {
    const message = `${service} is autoscaled between ${min} and ${max} replicas`;
    throw new NodeError("bad-request", message, { hint: "change the bounds first" });
  }

  const existing = units
    .filter(({ group, role }) => role !== "extra" && group === unit)
    .flatMap(({ name }) => replicaOf(name) ?? [])
    .sort((a, b) => a - b);
  const requested = scaled || existing.length === 0 ? instances.length : existing.length;
  const count = Math.min(max, Math.max(min, requested));

  // Keep the existing replicas with the lowest numbers, and fill up with the lowest free numbers.
  const numbers = new Set(existing.slice(0, count));
  for (let number = 1; numbers.size < count; number++) numbers.add(number);
  return [...numbers].sort((a, b) => a - b).map((number) => unit.replace("@.", `@${number}.`));
}
