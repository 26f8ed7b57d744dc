/** Finds the containers of a folder that mount paths, and describes them to the planner of mounts. */
import { dirname, join, relative, resolve } from "node:path";
import {
  type Application,
  type DeployedMounts,
  localPath,
  type MountingService,
  type RequestedMount,
  readDeployedMounts,
} from "@flotilla/compose/internal";
import { parseUnitFile } from "@flotilla/units";
import type { Draft, Line } from "../compiler/draft.js";
import { draftsOf, type Folder, type FolderUnit } from "../compiler/folder.js";
import { type Group, modelOf } from "../compiler/groups.js";
import type { PathMount } from "../compiler/mounts.js";
import { type Deployed, SECTION } from "./deployed.js";
import { FOLDER_TERMS } from "./path-messages.js";

/** A container that mounts paths. */
export interface PathUser {
  readonly draft: Draft;
  readonly unit: FolderUnit;
  readonly group: Group;
  /** Its own mounts, and those of its pod. */
  readonly mounts: readonly PathMount[];
}

/** The containers of one file that mount alike: a single one, or a template and its instances. */
export interface PathService {
  /** It is unique in the folder, and can be a part of a unit's name. */
  readonly name: string;
  readonly users: readonly [PathUser, ...PathUser[]];
  /** The user whose rules place them all: the first that is not a template. */
  readonly placed: PathUser;
  /** The number of containers that the folder runs, or may run. */
  readonly replicas: number;
  /** `apart` keeps each instance on its own machine. */
  readonly placement: "global" | "apart" | "any";
}

/** A line `Bind=PATH TREATMENT`. */
export interface BindSetting {
  readonly draft: Draft;
  readonly line: Line;
  readonly path: string;
  readonly treatment: string;
}

/** A folder's use of paths. */
export interface FolderPaths {
  readonly folder: Folder;
  readonly services: ReadonlyMap<string, PathService>;
  readonly settings: readonly BindSetting[];
}

/** Finds the containers that mount paths, and the settings of those. */
export function findPathUsers(folder: Folder, groups: readonly Group[]): FolderPaths {
  const alike = new Map<string, [PathUser, ...PathUser[]]>();
  for (const user of folder.units.flatMap((unit) => usersOf(unit, folder, groups))) {
    const key = JSON.stringify([user.draft.path, user.mounts.map(requested)]);
    if (!alike.get(key)?.push(user)) alike.set(key, [user]);
  }

  const services = new Map<string, PathService>();
  for (const users of alike.values()) {
    const prefix = users[0].draft.name.prefix.replaceAll(/[^A-Za-z0-9]/g, "-").slice(0, 40);
    const isUsable = /^\w/.test(prefix) && !services.has(prefix);
    const name = isUsable ? prefix : `unit_${services.size}`;
    services.set(name, serviceOf(name, users));
  }
  return { folder, services, settings: readSettings(folder) };
}

/** Returns the planner's input. The mounts and the settings keep their positions. */
export function applicationOf(paths: FolderPaths, deployed: Deployed): Application {
  const services = new Map<string, MountingService>();
  const earlier = new Map<string, DeployedMounts>();
  for (const { name, users, placed, replicas, placement } of paths.services.values()) {
    services.set(name, {
      mounts: placed.mounts.map(requested),
      needsSeveralMachines: placement !== "any",
      isScaled: placement !== "global" && replicas > 1,
    });

    const [unit] = users.flatMap(({ draft }) => deployed.get(draft.name.name) ?? []);
    if (unit === undefined) continue;
    const home = unit.draft.value(SECTION, "Home");
    earlier.set(name, readDeployedMounts(parseUnitFile(unit.source), unit.draft.model(), { home }));
  }

  const directory = resolve(paths.folder.directory);
  const settings = paths.settings.map(({ path, treatment }) => ({
    source: localPath(directory, path),
    treatment,
  }));
  const { settingsKey } = FOLDER_TERMS;
  return { name: paths.folder.name, directory, services, settings, settingsKey, deployed: earlier };
}

function usersOf(unit: FolderUnit, folder: Folder, groups: readonly Group[]): PathUser[] {
  const mountsOf = (draft: Draft): PathMount[] =>
    folder.mounts.filter((mount) => mount.draft === draft);
  const group = groups.find((members) => members.includes(unit)) ?? [unit];
  const containers = draftsOf(unit).filter((draft) => draft.quadletSection === "Container");

  return containers.flatMap((draft) => {
    // A container's mount replaces its pod's at the same target.
    const all = [...mountsOf(unit.own), ...mountsOf(draft)];
    const mounts = [...new Map(all.map((mount) => [mount.target, mount])).values()];
    return mounts.length === 0 ? [] : { draft, unit, group, mounts };
  });
}

function serviceOf(name: string, users: PathService["users"]): PathService {
  const instances = users.filter(({ draft }) => !draft.name.isTemplate);
  const placed = instances[0] ?? users[0];
  const { fleet } = modelOf(placed.unit);
  const isApart = placed.draft.name.instance !== undefined && fleet.conflicts.length > 0;
  const replicas = Math.max(instances.length, isApart ? 2 : 1);
  const ofReplicas = isApart ? "apart" : "any";
  return { name, users, placed, replicas, placement: fleet.global ? "global" : ofReplicas };
}

/** As under Podman, a missing path of the machine is not created. */
function requested({ source, target, readOnly, isRelative }: PathMount): RequestedMount {
  return { source: localPath(source), target, readOnly, isRelative, mayCreate: isRelative };
}

/** Several units may name one path. The last treatment counts, and is reported at the first line. */
function readSettings(folder: Folder): BindSetting[] {
  const settings = new Map<string, BindSetting>();
  for (const draft of folder.units.flatMap(draftsOf)) {
    for (const line of draft.lines(SECTION, "Bind")) {
      const [written = "", treatment = ""] = draft.expand(line.value).split(/\s+(?=\S+$)/);
      const path = fromFolder(folder, draft, written);
      const first = settings.get(path) ?? { draft, line, path };
      settings.set(path, { ...first, treatment });
    }
  }
  return [...settings.values()];
}

/** A unit in a subdirectory names its paths from there. */
function fromFolder({ directory }: Folder, draft: Draft, path: string): string {
  const subdirectory = relative(directory, dirname(draft.path));
  return subdirectory === "" || path.startsWith("/") ? path : `./${join(subdirectory, path)}`;
}
