/**
 * Reads a command for single units as an `up` of the deployed revision. A revision has the services'
 * definitions and replicas. The rest is state, which needs no deployment: whether a unit runs, the replicas
 * of an autoscaled service, and the instances that are made from a folder's template.
 */

import { isSchedule } from "@flotilla/internal/compose";
import { parseUnitName } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import type { UnitChange } from "../../../api/unit-changes.js";
import { NodeError } from "../../../errors.js";
import type { UnitRecord } from "../../../state/records.js";
import { isExtraInstance } from "../../../state/rollouts/surge.js";
import { definitionOfUnit, factsOf } from "../../../state/units/definitions.js";
import { podOf } from "../../../state/units/pods.js";
import { groupOf } from "../../../state/units/project-of-file.js";
import { isSubmittedAlike } from "../plan/changed-keys.js";
import { templateOf } from "../plan/names.js";
import { DEFAULT_UPDATE } from "../plan/project-state.js";
import type { UnattendedUp } from "../plan/request.js";
import { readSubmitted } from "../plan/submitted.js";
import type { RestoredService } from "../plan/wanted.js";
import { removalAsUp } from "./removal.js";
import { withReplicas } from "./scale.js";
import {
  asItRuns,
  type DerivedOptions,
  derivedUp,
  type StoredService,
  storedServices,
  unawaitedUp,
} from "./stored-services.js";

type Change<Type> = Extract<UnitChange, { readonly type: Type }>;

/** The deployment that a command for single units stands for. */
export interface ProjectChange {
  readonly project: string;
  readonly request: UnattendedUp;
}

/** Returns the deployment for a change, or undefined if it changes no revision. Throws NodeError to refuse it. */
export function changeAsUp(change: UnitChange, options: DerivedOptions): ProjectChange | undefined {
  const { unit } = change;
  const { view, ownership } = options;
  const file = storedFile(unit, options);
  const definition = file ? definitionOfUnit(unit, file) : submittedIn(change);
  if (definition === undefined || podOf(file?.content) !== undefined) return undefined;

  // A project begins with its first deployment, which takes over the units that were started singly.
  const parsed = factsOf(definition);
  const project = parsed.compose?.project;
  if (project === undefined || ownership.project(project)?.revision === undefined) return undefined;
  if (parsed.isScaled || isExtraInstance(unit, view)) return undefined;

  const service = parsed.compose?.service;
  // A job without a schedule can get one.
  const isItsSchedule = ({ group, unchanged: { timer } }: StoredService): boolean =>
    group.service === service && isSchedule(unit, service) && (timer?.unit ?? unit) === unit;
  const deployed = storedServices(project, options);
  const stored = deployed.find(
    (each) => each.group.name === groupOf(unit, parsed) || isItsSchedule(each),
  );
  const request = stored
    ? changeOfService(change, stored, options)
    : creation(change, deployed, options);
  return request && { project, request };
}

/** Returns the file of a unit, or else that of its template or of another instance. */
function storedFile(unit: string, { view }: DerivedOptions): UnitRecord | undefined {
  const template = templateOf(unit);
  const known = view.units.get(unit) ?? view.units.get(template);
  if (known !== undefined || !template.includes("@.")) return known?.value;
  return view.units.entries().find(([name]) => templateOf(name) === template)?.[1].value;
}

/** Returns the definition that a command brings, if it has a file. */
function submittedIn(change: UnitChange): UnitDefinition | undefined {
  const content = "content" in change ? change.content : undefined;
  return content === undefined ? undefined : readSubmitted({ unit: change.unit, content });
}

function changeOfService(
  change: UnitChange,
  stored: StoredService,
  options: DerivedOptions,
): UnattendedUp | undefined {
  switch (change.type) {
    case "put":
      return put(change, stored, options);
    case "destroy":
      return removalAsUp([change.unit], [stored], options);
    case "scale":
      return scaling(change, stored);
    case "rollout":
      return rollout(change, stored);
  }
}

/** Returns the `up` for a command that adds a replica or brings a file. Any other only changes state. */
function put(
  change: Change<"put">,
  stored: StoredService,
  { view }: DerivedOptions,
): UnattendedUp | undefined {
  const { unit, desired } = change;
  const { group, unchanged } = stored;
  const definition = submittedIn(change);
  const isReplica = unit !== group.name && !isSchedule(unit, group.service);
  const addsReplica = isReplica && !view.units.has(unit);
  // Only a new replica can bring its service's file unchanged. For an existing unit, even the same text
  // is an edit, because its references are pinned again.
  const isEdit =
    definition !== undefined && !(addsReplica && isSubmittedAlike(definition, group.definition));
  const changesReplicas = addsReplica && !group.isAutoscaled;
  if (!isEdit && !changesReplicas) return undefined;

  const isTemplate = parseUnitName(unit).isTemplate;
  const service: RestoredService = {
    ...unchanged,
    instances: addsReplica ? [...unchanged.instances, unit] : unchanged.instances,
    desired: { ...group.units, ...(!isTemplate && { [unit]: desired }) },
  };
  if (!isEdit) return unawaitedUp([service]);

  // If the new file fails, `start --replace` leaves it in place. Only `flotilla deploy` reverts.
  const update = { ...(service.update ?? DEFAULT_UPDATE), revert: false };
  return { ...unawaitedUp([edited({ ...service, update }, definition)]), isEdit: true };
}

/** Returns the `up` for `flotilla deploy`, which replaces the replicas at the pace that it names. */
function rollout(
  { unit, content, strategy }: Change<"rollout">,
  stored: StoredService,
): UnattendedUp {
  const { canaries, surge = false, ...pace } = strategy;
  if (canaries > 0) {
    throw new NodeError("bad-request", `cannot deploy ${unit} with canaries: it is in a project`, {
      hint: "leave out --canary",
    });
  }
  const definition = readSubmitted({ unit, content });
  const service = edited({ ...asItRuns(stored), update: { ...pace, surge } }, definition);
  return { ...derivedUp([service]), isEdit: true };
}

/** Gives a service or its schedule a new file. A file with pins keeps them. */
function edited(service: RestoredService, definition: UnitDefinition): RestoredService {
  const { name: unit, pins } = definition;
  const { recreate: _recreate, ...rest } = service;
  if (isSchedule(unit, factsOf(service.definition).compose?.service))
    return { ...rest, timer: { unit, definition } };

  if (unit !== service.unit && service.instances.some((name) => name !== unit)) {
    const message = `cannot change ${unit} alone: all replicas of a project's service have one file`;
    throw new NodeError("project-conflict", message, {
      hint: `change the Compose file and run up, or give the file to ${service.unit}`,
    });
  }
  return {
    ...rest,
    definition: { ...definition, name: service.unit },
    isRestored: Object.keys(pins).length > 0,
  };
}

/** Returns the `up` for `flotilla scale`, unless the revision does not count these replicas. */
function scaling({ count }: Change<"scale">, stored: StoredService): UnattendedUp | undefined {
  const { definition, isAutoscaled } = stored.group;
  if (isAutoscaled || factsOf(definition).folder !== undefined) return undefined;
  return unawaitedUp([withReplicas(stored, count)]);
}

/** Returns the `up` that adds a service, if the change has the file of one. */
function creation(
  change: UnitChange,
  deployed: readonly StoredService[],
  { view }: DerivedOptions,
): UnattendedUp | undefined {
  const { unit } = change;
  const definition = submittedIn(change);
  if (change.type !== "put" || view.units.has(unit) || definition === undefined) return undefined;
  const parsed = factsOf(definition);
  if (parsed.isScaled || isSchedule(unit, parsed.compose?.service ?? "")) return undefined;

  // An `up` of this service would replace the units that it has.
  const taken = deployed.find(({ group }) => group.service === parsed.compose?.service)?.group;
  if (taken !== undefined) {
    const message = `cannot add ${unit}: the service ${taken.service} has the unit ${taken.name}`;
    throw new NodeError("project-conflict", message, {
      hint: "set another Service= in its file",
    });
  }

  const instances = parseUnitName(unit).isTemplate ? [] : [unit];
  const name = groupOf(unit, parsed);
  const service = {
    unit: name,
    definition: { ...definition, name },
    instances,
    desired: { [unit]: change.desired },
  };
  return { ...unawaitedUp([service]), isEdit: true };
}
