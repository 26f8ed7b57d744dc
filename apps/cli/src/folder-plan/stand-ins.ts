/**
 * Describes a folder's mounts as a Compose project, so that its paths get the treatments of bind mounts.
 * The project is only converted, and never deployed.
 */
import { resolve } from "node:path";
import type { MachineInfo } from "@flotilla/client";
import type { KeyPath, Mount, Project, Service, SourceLocation } from "@flotilla/compose";
import { labelOf } from "@flotilla/internal/node";
import type { Draft, Line } from "../folder-compiler/draft.js";
import { draftsOf, type Folder, type FolderUnit } from "../folder-compiler/folder.js";
import { type Group, modelOf, requirementsOf, volumesOf } from "../folder-compiler/groups.js";
import type { PathMount } from "../folder-compiler/mounts.js";
import { type Deployed, SECTION } from "./deployed.js";

/** A container that mounts paths. */
export interface PathUser {
  readonly draft: Draft;
  readonly unit: FolderUnit;
  readonly group: Group;
  /** Its own mounts, and those of its pod. */
  readonly mounts: readonly PathMount[];
}

/** The containers that each service stands for. A template and its instances share one if they mount alike. */
export type StandIns = ReadonlyMap<string, readonly [PathUser, ...PathUser[]]>;

/** The facts about the cluster that restrict where a group can run. */
interface Places {
  readonly machines: readonly MachineInfo[];
  readonly deployed: Deployed;
}

/** Finds the containers that mount paths. */
export function findStandIns(folder: Folder, groups: readonly Group[]): StandIns {
  const mountsOf = (draft: Draft): PathMount[] =>
    folder.mounts.filter((mount) => mount.draft === draft);

  const alike = new Map<string, [PathUser, ...PathUser[]]>();
  for (const unit of folder.units) {
    const group = groups.find((members) => members.includes(unit)) ?? [unit];
    for (const draft of draftsOf(unit).filter((part) => part.quadletSection === "Container")) {
      const all = [...mountsOf(unit.own), ...mountsOf(draft)];
      const mounts = [...new Map(all.map((mount) => [mount.target, mount])).values()];
      if (mounts.length === 0) continue;

      const user = { draft, unit, group, mounts };
      const key = JSON.stringify([draft.path, mounts.map(bindOf)]);
      if (!alike.get(key)?.push(user)) alike.set(key, [user]);
    }
  }

  const standIns = new Map<string, [PathUser, ...PathUser[]]>();
  for (const users of alike.values()) {
    const name = users[0].draft.name.prefix.replaceAll(/[^A-Za-z0-9]/g, "-").slice(0, 40);
    const isUsable = /^\w/.test(name) && !standIns.has(name);
    standIns.set(isUsable ? name : `unit_${standIns.size}`, users);
  }
  return standIns;
}

/** Returns the project. The first mounts of each service are those of its containers, in their order. */
export function standInProject(folder: Folder, standIns: StandIns, places: Places): Project {
  const services = [...standIns].map(([name, users]) => [name, serviceOf(users, places)] as const);
  const volumes = services
    .flatMap(([, service]) => service.volumes ?? [])
    .flatMap(({ type, source = "" }) => (type === "volume" ? [[source, { name: source }]] : []));
  const settings = bindSettings(folder);

  const mountAt = ([, service, , index]: KeyPath): PathMount | undefined =>
    standIns.get(`${service}`)?.[0].mounts[typeof index === "number" ? index : 0];
  function locate(path: KeyPath): SourceLocation {
    const cause = mountAt(path) ?? settings.find((setting) => setting.path === path[2]);
    const place = cause?.draft.placeOf(cause.line);
    return { file: resolve(place?.file ?? folder.directory), line: place?.span.start.line ?? 1 };
  }

  return {
    name: folder.name,
    directory: resolve(folder.directory),
    services: Object.fromEntries(services),
    volumes: Object.fromEntries(volumes),
    "x-flotilla": {
      binds: Object.fromEntries(settings.map(({ path, treatment }) => [path, treatment])),
    },
    locate,
    isRelativePath: (path) => mountAt(path)?.isRelative === true,
    networks: {},
    secrets: {},
    configs: {},
    models: {},
    environment: {},
    files: [],
    disabledServices: [],
    profiles: [],
    warnings: [],
  };
}

/** Returns the deployed containers as the files of their services, which show the earlier treatments. */
export function deployedStandIns(standIns: StandIns, deployed: Deployed): Map<string, string> {
  const files = new Map<string, string>();
  for (const [service, users] of standIns) {
    const [unit] = users.flatMap(({ draft }) => deployed.get(draft.name.name) ?? []);
    if (unit === undefined) continue;
    const home = unit.draft.value(SECTION, "Home");
    const keys = ["Format=4", `Service=${service}`, ...(home ? [`Home=${home}`] : [])];
    files.set(unit.name, `${unit.source}\n[X-Compose]\n${keys.join("\n")}\n`);
  }
  return files;
}

function serviceOf(users: readonly PathUser[], places: Places): Service {
  const instances = users.filter(({ draft }) => !draft.name.isTemplate);
  const { unit, group, mounts, draft } = instances[0] ?? users[0]!;
  const { fleet, flotilla } = modelOf(unit);
  const isSpread = draft.name.instance !== undefined && fleet.conflicts.length > 0;
  const replicas = Math.max(instances.length, isSpread ? 2 : 1);
  const ties = fleet.global || isSpread || draft.name.isTemplate ? [] : tiesOf(group);
  return {
    image: "localhost/stand-in",
    command: null,
    entrypoint: null,
    network_mode: "none",
    volumes: [...mounts.map(bindOf), ...ties],
    deploy: {
      ...(fleet.global ? { mode: "global" } : { replicas }),
      resources: {},
      placement: isSpread ? { max_replicas_per_node: 1 } : {},
    },
    "x-flotilla": { metadata: metadataOf(group, places), sticky: flotilla.sticky },
  };
}

/** As under Podman, a missing path of the machine is not created. */
function bindOf({ source, target, readOnly, isRelative }: PathMount): Mount {
  const bind = isRelative ? {} : ({ create_host_path: false } as const);
  return { type: "bind", source, target, read_only: readOnly, bind };
}

/** Services run together if they share a volume. So each mounts those of its group, and an imaginary one. */
function tiesOf(group: Group): Mount[] {
  const drafts = group.flatMap(draftsOf);
  const volumes = new Set(drafts.flatMap(volumesOf));
  if (drafts.length > 1) volumes.add(`group.${labelOf(drafts[0]!.name.name)}`);
  return [...volumes].map((source) => ({ type: "volume", source, target: `/.group/${source}` }));
}

/** Returns the metadata of the machines that can run a whole group. */
function metadataOf(group: Group, { machines, deployed }: Places): Record<string, string[]> {
  const fullId = (id: string): string => machines.find((one) => one.id.startsWith(id))?.id ?? id;
  const metadata = new Map<string, string[]>();
  for (const unit of group) {
    const requirements = requirementsOf(modelOf(unit));
    const { draft, target } = deployed.get(unit.name.name) ?? {};
    if (target && draft?.model()?.flotilla.sticky) requirements.set("flotilla.machine", [target]);

    for (const [key, given] of requirements) {
      const values = key === "flotilla.machine" ? given.map(fullId) : given;
      const common = values.filter((value) => metadata.get(key)?.includes(value) ?? true);
      metadata.set(key, common);
    }
  }
  return Object.fromEntries(metadata);
}

interface BindSetting {
  readonly draft: Draft;
  readonly line: Line;
  readonly path: string;
  readonly treatment: string;
}

/** Reads each `Bind=PATH TREATMENT`, which is a folder's `x-flotilla.binds`. */
function bindSettings(folder: Folder): BindSetting[] {
  return folder.units.flatMap(draftsOf).flatMap((draft) =>
    draft.lines(SECTION, "Bind").map((line) => {
      const [path = "", treatment = ""] = draft.expand(line.value).split(/\s+(?=\S+$)/);
      return { draft, line, path, treatment };
    }),
  );
}
