import { containerNameOf, type Diagnostic, type UnitName } from "@flotilla/units";
import { withPodContainers } from "@flotilla/units/internal";
import type { Draft, Line } from "./draft.js";
import type { PathMount } from "./mounts.js";

/** The section with a folder's settings, and with its record in each unit. */
export const SECTION = "X-Folder";

/** The units of a directory, read together. */
export interface Folder {
  /** Identifies its units, uploads and volumes in the cluster. */
  readonly name: string;
  readonly directory: string;
  readonly units: readonly FolderUnit[];
  /** The units that [Install] links to a target of the boot. */
  readonly enabled: ReadonlySet<string>;
  /** The mounts of local paths and of the machines' paths. */
  readonly mounts: readonly PathMount[];
  /** The variables of relative env files and of `environment.d`, for each unit and container. */
  readonly variables: readonly LocalVariables[];
  /** The unit files, drop-ins and files of `environment.d` that went into it. */
  readonly files: readonly string[];
  /** The subdirectories that are not read, because others can write to them. */
  readonly unread: readonly string[];
  /** The directories that may hide more units, because they were not searched to the end. */
  readonly unsearched: readonly string[];
  readonly diagnostics: readonly Diagnostic[];
}

/** A unit that the cluster stores and places as a whole. */
export interface FolderUnit {
  readonly name: UnitName;
  readonly own: Draft;
  /** The containers of a pod. */
  readonly containers: readonly Draft[];
}

/** The variables that one unit gets from the folder's env files. */
export interface LocalVariables {
  readonly draft: Draft;
  readonly values: ReadonlyMap<string, string>;
  /** The lines that name those files. */
  readonly lines: readonly Line[];
}

/** Returns a unit's own file, and then those of its containers. */
export function draftsOf({ own, containers }: FolderUnit): Draft[] {
  return [own, ...containers];
}

/** Returns the text that the cluster stores for a unit. */
export function contentOf({ own, containers }: FolderUnit): string {
  if (containers.length === 0) return own.text();

  const files = containers.map((container) => {
    const { name, template, instance } = container.name;
    const followsPod = template !== undefined && instance === own.name.instance;
    return { file: containerNameOf(followsPod ? template : name)!, content: container.text() };
  });
  return withPodContainers(own.text(), files);
}
