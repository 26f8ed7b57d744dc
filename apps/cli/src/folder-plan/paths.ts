/** Gives the paths that a folder mounts their treatments, and writes the resulting lines into its units. */

import type { Conversion, ConvertedService, StoredFile } from "@flotilla/compose/convert";
import type { StoredFiles } from "@flotilla/deploy/internal";
import { isWithin, type PlannedBind, ProjectData, scan } from "@flotilla/deploy/internal";
import { parseUnitFile } from "@flotilla/units";
import type { Context } from "../command-context.js";
import type { Folder } from "../folder-compiler/folder.js";
import type { Group } from "../folder-compiler/groups.js";
import { addMountOption, type PathMount } from "../folder-compiler/mounts.js";
import { deployContext } from "../projects/deploy-context.js";
import { printNotices } from "../projects/notices.js";
import { bindRow } from "../projects/up/bind-rows.js";
import { inFolderTerms, rethrowInFolderTerms } from "./compose-terms.js";
import { type Deployed, SECTION } from "./deployed.js";
import { deployedStandIns, findStandIns, type PathUser, standInProject } from "./stand-ins.js";

/** The things that the cluster needs before units can mount a folder's paths. */
export interface PlannedPaths {
  /** The uploads. */
  readonly files: readonly StoredFile[];
  /** Explains each local path: verb, path, explanation. */
  readonly rows: readonly string[][];
  /** Links and fills the volumes of local paths. */
  readonly createVolumes: () => Promise<void>;
}

/** A folder, and the cluster's version of it. */
export interface PathInputs {
  readonly folder: Folder;
  readonly groups: readonly Group[];
  readonly deployed: Deployed;
  readonly stored: StoredFiles;
}

/** The keys that the converter writes for a local path. */
const MOUNT_KEYS = ["Volume", "Mount", "Config", "ExecStartPre", "ExecStopPost"];
/** The options that a converted mount has already, or that mean nothing for a copy. */
const COVERED_OPTIONS = /^(?:ro|rw|z|Z|r?bind|r?private)$/;

/** Rewrites the folder's mounts. It changes nothing in the cluster. */
export async function planPaths(given: Context, inputs: PathInputs): Promise<PlannedPaths> {
  const { folder, groups, deployed, stored } = inputs;
  const standIns = findStandIns(folder, groups);
  if (standIns.size === 0) return { files: [], rows: [], createVolumes: async () => undefined };

  const context = { ...given, warn: (line: string) => given.warn(inFolderTerms(line)) };
  const machines = await context.api.machines();
  const project = standInProject(folder, standIns, { machines, deployed });
  const earlier = deployedStandIns(standIns, deployed);
  const state = { stored, machines, units: [], states: [], deployed: earlier };
  const data = await ProjectData.open(deployContext(context), project, state).catch(
    rethrowInFolderTerms,
  );
  const { conversion } = data;
  printNotices(context, conversion.notices);

  // A machine keeps the writes to an upload under the name of the real unit.
  const services = conversion.services.map((service) => {
    const instances = standIns.get(service.service)!.map(({ draft }) => draft.name.name);
    return { ...service, instances };
  });
  const binds = await data.binds(services).catch(rethrowInFolderTerms);
  data.warnOfUnsentPaths(binds);

  for (const service of services) {
    const inPlace = binds.filter((bind) => bind.inPlace && bind.services.includes(service.service));
    const isHere = data.inPlaceHere(inPlace).length === inPlace.length;
    const digest = isHere ? await digestOfConfiguration(inPlace, binds) : undefined;
    for (const user of standIns.get(service.service)!) {
      copyMounts(user, service, conversion);
      copyHome(user, service);
      // Another computer cannot see the files, and must not restart the container for that.
      const known = deployed.get(user.draft.name.name)?.draft.value(SECTION, "Mounted");
      const mounted = isHere ? digest : known;
      if (mounted !== undefined) user.draft.add(SECTION, "Mounted", mounted);
    }
  }
  for (const mount of folder.mounts) if (isLocal(mount, conversion)) mount.draft.remove(mount.line);

  const files = services.flatMap((service) => service.files);
  const isChanged = ({ shown }: PlannedBind): boolean =>
    files.some(({ origin, kind, name }) => origin === shown && !stored.has(kind, name));
  return {
    files,
    rows: binds.map((bind) => bindRow(bind, isChanged(bind)).map(inFolderTerms)),
    createVolumes: async () =>
      data.createVolumes(binds, await data.homesOf(binds)).catch(rethrowInFolderTerms),
  };
}

/** Tells whether a mount's line is replaced. That of a machine's path stays as it was written. */
function isLocal({ source, isRelative }: PathMount, { binds }: Conversion): boolean {
  return isRelative || binds.some((bind) => bind.source === source && bind.action !== "host");
}

/** Gives a container the lines that the converter has written for its local paths. */
function copyMounts(
  { draft, mounts }: PathUser,
  { service, content }: ConvertedService,
  conversion: Conversion,
): void {
  const lines = parseUnitFile(content).assignments.filter(({ key }) => MOUNT_KEYS.includes(key));
  for (const { section, key, value } of lines) {
    const index = conversion.keyOf(service, `${key}=${value}`)?.[3];
    const mount = typeof index === "number" ? mounts[index] : undefined;
    if (index !== undefined && (mount === undefined || !isLocal(mount, conversion))) continue;

    const line = { key, value };
    for (const option of section === "Container" ? (mount?.options ?? []) : []) {
      if (!COVERED_OPTIONS.test(option)) addMountOption(line, option);
    }
    draft.add(section, key, line.value);
  }
}

/** Keeps a container with the machine's paths that it mounts. They are most likely on this machine. */
function copyHome({ draft, unit, group }: PathUser, { facts }: ConvertedService): void {
  if (facts.sticky) unit.own.add("X-Flotilla", "Sticky", "yes");
  if (facts.home === undefined) return;

  draft.add(SECTION, "Home", facts.home);
  for (const { own } of group)
    own.add("X-Flotilla", "Affinity", `flotilla.machine=${facts.home} 100`);
}

/** Returns a text that changes with each edit of the configuration that a container mounts in place. */
async function digestOfConfiguration(
  mounted: readonly PlannedBind[],
  all: readonly PlannedBind[],
): Promise<string | undefined> {
  const written = all.filter((bind) => bind.isWritable && !(bind.isFile && bind.isConfiguration));
  const data = written.map(({ source }) => source);
  const roots = mounted
    .filter(({ isConfiguration }) => isConfiguration)
    .map(({ source }) => source)
    .filter((source) => !data.some((path) => isWithin(path, source)));
  return roots.length === 0 ? undefined : (await scan(roots, data)).digest.slice(0, 16);
}
