import type { UnitInfo, UnitStateInfo } from "../api/units.js";

/** A unit, and its state on one machine. */
export interface PlacedUnit {
  readonly unit: UnitInfo;
  readonly state: UnitStateInfo | undefined;
}

/**
 * Returns a container's name, as Docker Compose gives it: its `container_name`, or `PROJECT-SERVICE-N`.
 * A folder's container has Podman's: its `ContainerName=`, or `systemd-NAME`. Those of a global service end in
 * their machine's ID.
 *
 * @example
 * ```ts
 * containerName({ unit, state }); // "shop-web-1"
 * ```
 */
export function containerName({ unit, state }: PlacedUnit): string {
  const name = givenName(unit) ?? stemOf(unit);
  return unit.global && state ? `${name}-${state.machine.slice(0, 8)}` : name;
}

/** Returns `shop-web-1` for `shop-web@1.service`. */
export function stemOf({ name }: UnitInfo): string {
  return name.replace(/\.service$/, "").replace("@", "-");
}

/** Returns the name that a user has chosen for a container. */
export function givenName({ oneOff, containerName }: UnitInfo): string | undefined {
  return oneOff?.command === "docker" ? oneOff.name : containerName;
}

/** Tells whether a unit is a container of a project, and not a template, pod, timer or other unit of one. */
export function isServiceContainer({ name, compose, folder, image }: UnitInfo): boolean {
  if (compose === undefined || name.includes("@.") || name.endsWith(".timer")) return false;
  if (folder !== undefined) return image !== undefined;
  return !name.startsWith(`${compose.project}-${compose.service}-pod@`);
}

/**
 * Returns a unit's project and service if a Compose file defines it, and not a folder of units.
 *
 * @example
 * ```ts
 * composeServiceOf(unit)?.service ?? unit.name; // the name that its user knows
 * ```
 */
export function composeServiceOf(unit: {
  readonly compose?: UnitInfo["compose"] | undefined;
  readonly folder?: string | undefined;
}): UnitInfo["compose"] {
  return unit.folder === undefined ? unit.compose : undefined;
}

/** Looks a unit up by its name. */
export type UnitLookup = (name: string) => UnitInfo | undefined;

/**
 * Returns the name by which a Compose user knows any unit of a project. A pod has that of its owner's
 * container, and a template or timer that of its service. Other units keep their own.
 */
export function composeNameOf(unit: UnitInfo, unitOf: UnitLookup): string {
  const compose = composeServiceOf(unit);
  if (compose === undefined) return unit.name;
  if (isServiceContainer(unit)) return containerName({ unit, state: undefined });

  const { project, service } = compose;
  const owner = unitOf(unit.name.replace(/-pod@(?=\d)/, "@"));
  const hasOwner = owner !== undefined && isServiceContainer(owner);
  return hasOwner ? containerName({ unit: owner, state: undefined }) : `${project}-${service}`;
}

/** A unit's name within a sentence. One after a slash is part of a path, and must stay as it is. */
const UNIT_NAME = /(?<![/\w.@-])[\w.@-]+\.(?:service|timer)\b/g;

/**
 * Replaces the names of Compose's units in a message.
 *
 * @example
 * ```ts
 * withComposeNames("it waits for shop-db@1.service", (name) => units.get(name));
 * // "it waits for shop-db-1"
 * ```
 */
export function withComposeNames(message: string, unitOf: UnitLookup): string {
  return message.replaceAll(UNIT_NAME, (name) => {
    const unit = unitOf(name);
    return unit === undefined ? name : composeNameOf(unit, unitOf);
  });
}
