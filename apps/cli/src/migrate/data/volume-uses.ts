import { posix } from "node:path";
import type { PostImport } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import { projectOfBindVolume } from "@flotilla/internal/compose";
import { anonymousName } from "@flotilla/internal/node";
import type { DockerVolume } from "../docker/types.js";
import { type Pair, sectionOf } from "../sides.js";

/** A volume of Docker, and the volume that has its place in Flotilla. */
export interface VolumeUse {
  readonly project: string;
  readonly dockerName: string;
  readonly name: string;
  /** Present if Flotilla's volume is anonymous. */
  readonly owner?: NonNullable<PostImport["owner"]>;
  /** Its key in the Compose file, if no container mounts it. */
  readonly key?: string;
}

/** Matches the volumes of a container with those of its unit, by their paths in the container. */
export function mountedVolumes(pair: Pair): VolumeUse[] {
  const { project, container, unit } = pair;
  const { volumes, binds, tmpfs, shares = [] } = sectionOf(pair);

  return container.Mounts.flatMap(({ Type, Name: dockerName, Destination }): VolumeUse | [] => {
    if (Type !== "volume" || dockerName === undefined) return [];
    const destination = posix.resolve("/", Destination);
    const isHere = (mount: { readonly destination: string }): boolean =>
      posix.resolve("/", mount.destination) === destination;

    // With `driver_opts`, both engines mount the same path or share, or a new tmpfs.
    const volume = volumes.find(isHere);
    const isLocalPath = projectOfBindVolume(volume?.name ?? "") !== undefined;
    const isOtherMount = [...binds, ...tmpfs, ...shares].some(isHere);
    if (isLocalPath || isOtherMount || volume?.tmpfs !== undefined) return [];

    if (volume?.name !== undefined) return { project, dockerName, name: volume.name };
    const owner = { unit, destination };
    return { project, dockerName, name: anonymousName(unit, destination), owner };
  });
}

/** Returns a project's ordinary volumes. A service that has no container may still have data in one. */
export function declaredVolumes(project: Pick<Project, "name" | "volumes">): VolumeUse[] {
  return Object.entries(project.volumes).flatMap(([key, { name, driver_opts: options }]) =>
    options?.["device"] ? [] : { project: project.name, dockerName: name, name, key },
  );
}

/** Returns the ordinary volumes that Docker has created for a project, also for its inactive profiles. */
export function labelledVolumes(project: string, volumes: readonly DockerVolume[]): VolumeUse[] {
  return volumes
    .filter(({ Labels }) => Labels?.["com.docker.compose.project"] === project)
    .filter(({ Driver, Options }) => Driver === "local" && !Options?.["device"])
    .map(({ Name }) => ({ project, dockerName: Name, name: Name }));
}
