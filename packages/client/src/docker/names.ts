import { createHash } from "node:crypto";
import type { ContainerStatus, UnitInfo, UnitStateInfo } from "../index.js";
import {
  containerName,
  givenName,
  isServiceContainer,
  type PlacedUnit,
  stemOf,
} from "../status/container-name.js";
import { containerStatus, statesOfUnit } from "../status/container-status.js";
import { hasEnded } from "./state.js";

export type { PlacedUnit };

/** A container with the name and the ID that Docker's commands use. */
export interface DockerContainer extends PlacedUnit {
  readonly id: string;
  readonly name: string;
  /** Absent if it comes neither from a Compose file nor from a folder of units. */
  readonly project: string | undefined;
  /** Empty if it has no project. */
  readonly service: string;
  readonly status: ContainerStatus;
  readonly isOneOff: boolean;
  /** It was started with `--detach` and `--rm`. An attached container is removed by its own command. */
  readonly isTemporary: boolean;
}

/**
 * Returns a container's name. It is the same as `containerName` of the main entry point.
 *
 * @example
 * ```ts
 * dockerName({ unit, state }); // "shop-web-1"
 * ```
 */
export function dockerName(container: PlacedUnit): string {
  return containerName(container);
}

/**
 * Returns a container's ID. Like Docker's, it is new each time that the container is created.
 * That of a global service depends only on its definition and its machine.
 *
 * @example
 * ```ts
 * dockerId({ unit, state }).slice(0, 12);
 * ```
 */
export function dockerId({
  unit,
  state,
}: {
  readonly unit: Pick<UnitInfo, "name" | "hash" | "generation" | "global">;
  readonly state: Pick<UnitStateInfo, "machine"> | undefined;
}): string {
  // A global unit gets its next generation only after its machines have replaced their containers.
  const instance = unit.global ? state?.machine : (unit.generation ?? "");
  return createHash("sha256").update(`${unit.name} ${unit.hash} ${instance}`).digest("hex");
}

/**
 * Returns a unit's containers, if it is of a project or a `run` command. Other units, such as
 * Flotilla's own and those from single unit files, have none, so that no Docker command can touch them.
 *
 * @example
 * ```ts
 * const states = await cluster.states();
 * const containers = (await cluster.units()).flatMap((unit) => dockerContainers(unit, states));
 * ```
 */
export function dockerContainers(
  unit: UnitInfo,
  states: readonly UnitStateInfo[],
): DockerContainer[] {
  const facts = unit.oneOff;
  if (facts === undefined && !isServiceContainer(unit)) return [];
  const { service = "", project } = unit.compose ?? (facts?.command === "compose" ? facts : {});
  return statesOfUnit(unit, states).map((state) => ({
    service,
    project,
    unit,
    state,
    isOneOff: facts !== undefined,
    name: dockerName({ unit, state }),
    id: dockerId({ unit, state }),
    status: containerStatus(unit, state),
    isTemporary: facts?.command === "docker" && facts.isTemporary,
  }));
}

/**
 * Tells whether Docker would have removed a container. The next `run` does.
 *
 * @example
 * ```ts
 * containers.filter((one) => !isExpired(one));
 * ```
 */
export function isExpired({ isTemporary, unit, status }: DockerContainer): boolean {
  return isTemporary && unit.desired === "launched" && hasEnded(status);
}

/**
 * Returns the containers that a name, a unit, `PROJECT-SERVICE-N` or the start of an ID stands for.
 * The reference is ambiguous if there are several.
 *
 * @example
 * ```ts
 * const [found, another] = matchContainers(containers, "shop-web-1");
 * ```
 */
export function matchContainers<T extends DockerContainer>(all: readonly T[], given: string): T[] {
  const wanted = given.replace(/^\//, "");
  const hasStem = (unit: UnitInfo): boolean =>
    [stemOf(unit), unit.global && `${stemOf(unit)}-1`].includes(wanted);
  // Any project can choose any container_name, so that must not hide a name or ID of another.
  const tests: ((one: DockerContainer) => unknown)[] = [
    ({ id }) => wanted.length >= 12 && id.startsWith(wanted),
    ({ unit }) => unit.name === wanted || (!unit.folder && hasStem(unit)),
    ({ name, unit }) => name === wanted || givenName(unit) === wanted,
    // A folder's unit, such as `db.service`, must not hide a container that is named `db`.
    ({ unit }) => hasStem(unit),
    ({ id }) => wanted.length >= 3 && id.startsWith(wanted),
  ];
  for (const test of tests) {
    const found = all.filter(test);
    if (found.length > 0) return found;
  }
  return [];
}
