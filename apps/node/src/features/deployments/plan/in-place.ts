/**
 * Changes in place: a service gets a new file, and keeps its containers. `isSameContainer` defines which
 * lines may differ, and state/units/unit-hash.ts explains why machines then leave the containers alone.
 */

import type { UnitModel } from "@flotilla/units";
import {
  attachmentOf,
  isSameContainer,
  repin,
  type UnitDefinition,
} from "@flotilla/units/internal";
import { isConfinedDefinition, withHashOf } from "../../../state/units/definitions.js";
import { withContainers } from "../../../state/units/pods.js";
import { isProtected } from "../../../state/units/route-matching.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { referenceOf, referencesOf } from "../../secrets/index.js";
import { copyKey, policiesOf } from "../../volumes/index.js";
import type { Program } from "./program.js";
import type { InPlaceFacts, ProjectState } from "./project-state.js";

interface ServiceFile {
  readonly definition: UnitDefinition;
  readonly model: UnitModel | undefined;
}

/** Tells whether two files differ at most in how their containers are managed. Pins are ignored. */
export function describeSameContainers(stored: ServiceFile, wanted: ServiceFile): boolean {
  // A route attaches a container that names no network to the default one.
  const keepsNetwork =
    attachmentOf(stored.model)?.requiresNetwork === attachmentOf(wanted.model)?.requiresNetwork;
  return isSameContainer(stored.definition, wanted.definition) && keepsNetwork;
}

/** Returns the reason, if there is one, why containers must be recreated although only managed keys change. */
export function whyNotInPlace(
  stored: ServiceFile,
  wanted: ServiceFile,
  facts: InPlaceFacts,
): string | undefined {
  const hadSnapshots = volumesWithSnapshots(stored);
  const converted = volumesWithSnapshots(wanted).find(
    (volume) => !hadSnapshots.includes(volume) && !facts.isOnBtrfs(volume),
  );
  if (converted !== undefined) return `volume ${converted} moves to btrfs`;

  const willBeConfined = facts.isCallerLimited || isConfinedDefinition(wanted.definition);
  if (willBeConfined !== isConfinedDefinition(stored.definition)) {
    return `${willBeConfined ? "an unlimited" : "a limited"} credential has deployed it`;
  }
  return undefined;
}

function volumesWithSnapshots({ model }: ServiceFile): string[] {
  const policies = model ? policiesOf(model) : [];
  return policies.filter(({ snapshots }) => snapshots).map(({ volume }) => volume);
}

/** Tells whether a service, or any container of a pod, has a route with a protection. */
export function hasProtectedRoute(model: UnitModel): boolean {
  return withContainers(model).some(({ flotilla }) => flotilla.ingress?.some(isProtected));
}

/** Reads the facts that {@link whyNotInPlace} needs. */
export function readInPlaceFacts(view: ClusterView, isCallerLimited: boolean): InPlaceFacts {
  return {
    isCallerLimited,
    isOnBtrfs(name) {
      const home = view.records.volume.get(name)?.value;
      if (home === undefined) return false;

      const copy = view.records.volumeCopy.get(copyKey({ name, id: home.id }, home.machine));
      return copy?.value.snapshots === true;
    },
  };
}

/** Returns a program's freshly pinned files, after adapting those of the services that change in place. */
export function withInPlaceFiles(
  pinned: Program["files"],
  { tasks }: Program,
  { units }: ProjectState,
): Program["files"] {
  const files = { ...pinned };
  for (const step of tasks.flatMap(({ steps }) => steps)) {
    if (step.type !== "reconfigure") continue;

    const stored = units.find(({ name }) => name === step.unit);
    const wanted = pinned[step.unit];
    if (stored && wanted) files[step.unit] = inPlaceFile(stored, wanted);
  }
  return files;
}

/**
 * Returns the file to store for a change in place, given the wanted file with fresh pins. It has the stored
 * file's hash. It also keeps that file's pins of images, secrets and so on, since the containers do.
 */
function inPlaceFile(stored: ServiceFile, pinned: UnitDefinition): UnitDefinition {
  const containers = stored.model ? withContainers(stored.model) : [];
  const containerSecrets = containers
    .flatMap(referencesOf)
    .map(({ kind, name }) => referenceOf(kind, name));
  const isOfManagedKey = (reference: string): boolean => {
    const [kind] = reference.split(":");
    const isRouteSecret = kind === "secret" && !containerSecrets.includes(reference);
    return isRouteSecret || kind === "ingress" || kind === "snapshots";
  };

  const storedPins = Object.entries(stored.definition.pins);
  const freshPins = Object.entries(pinned.pins);
  const pins = Object.fromEntries([
    ...storedPins.filter(([reference]) => !isOfManagedKey(reference)),
    ...freshPins.filter(([reference]) => isOfManagedKey(reference)),
  ]);
  return withHashOf(repin(pinned, pins), stored.definition);
}
