/** Gives the paths that a folder mounts their treatments, and writes the resulting lines into its units. */

import { resolve } from "node:path";
import type { Consequence } from "@flotilla/client";
import type { BindPlan, StoredFile } from "@flotilla/compose/convert";
import { linesOf, type MountLine } from "@flotilla/compose/internal";
import { isWithin } from "@flotilla/internal";
import type { DeployContext } from "../../context.js";
import { bindRows } from "../../data/bind-rows.js";
import { scan } from "../../data/job-inputs.js";
import { openPathData } from "../../data/path-data.js";
import type { PlannedBind } from "../../data/planned-bind.js";
import type { StoredFiles } from "../../project/stored-files.js";
import type { Folder } from "../compiler/folder.js";
import type { Group } from "../compiler/groups.js";
import { addMountOption, type PathMount } from "../compiler/mounts.js";
import { type Deployed, SECTION } from "./deployed.js";
import { FOLDER_TERMS, PathMessages } from "./path-messages.js";
import { findPathUsers, type PathUser } from "./path-users.js";
import { type PlannedService, pathSourceOf } from "./plan-mounts.js";

/** The things that the cluster needs before units can mount a folder's paths. */
export interface PlannedPaths {
  /** The uploads. */
  readonly files: readonly StoredFile[];
  /** Explains each local path: verb, path, explanation. */
  readonly rows: readonly string[][];
  /** Each names the volume that its path has, or would have if it were pinned. */
  readonly binds: readonly PlannedBind[];
  readonly consequences: readonly Consequence[];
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

/** The order in which deployed units have the sections of their mounts. Another would restart them. */
const SECTIONS: readonly MountLine["section"][] = ["Container", "Service", "X-Flotilla"];
/** The options that a planned mount has already, or that mean nothing for a copy. */
const COVERED_OPTIONS = /^(?:ro|rw|z|Z|r?bind|r?private)$/;

/** Rewrites the folder's mounts. It changes nothing in the cluster. */
export async function planPaths(context: DeployContext, inputs: PathInputs): Promise<PlannedPaths> {
  const { folder, groups, deployed, stored } = inputs;
  const paths = findPathUsers(folder, groups);
  if (paths.services.size === 0) {
    return {
      files: [],
      rows: [],
      binds: [],
      consequences: [],
      createVolumes: async () => undefined,
    };
  }

  const machines = await context.api.machines();
  const source = pathSourceOf(paths, { machines, deployed });
  const query = { name: folder.name, directory: resolve(folder.directory), machines };
  const data = await openPathData(context, source, query, stored);
  const { services, warnings } = data.conversion;
  for (const message of warnings) context.warn({ code: "data", message });

  const binds = await data.binds(services);
  const consequences = await data.consequences(services, binds);

  // Remove the written lines first. A planned line can equal one, and a draft adds no duplicate.
  for (const mount of folder.mounts) if (isLocal(mount, binds)) mount.draft.remove(mount.line);
  for (const service of services) {
    const inPlace = binds.filter((bind) => bind.inPlace && bind.services.includes(service.service));
    const isHere = data.inPlaceHere(inPlace).length === inPlace.length;
    const digest = isHere ? await digestOfConfiguration(inPlace, binds) : undefined;
    for (const user of service.users) {
      writeMounts(user, service, binds);
      writeHostTie(user, service);
      // Another computer cannot see the files, and must not restart the container for that.
      const known = deployed.get(user.draft.name.name)?.draft.value(SECTION, "Mounted");
      const mounted = isHere ? digest : known;
      if (mounted !== undefined) user.draft.add(SECTION, "Mounted", mounted);
    }
  }
  checkRewrittenUnits(folder, services);

  const files = services.flatMap(({ mounts }) => mounts).flatMap((mount) => mount.files);
  const isChanged = ({ shown }: PlannedBind): boolean =>
    files.some(({ origin, kind, name }) => origin === shown && !stored.has(kind, name));
  return {
    files,
    rows: bindRows(binds, isChanged, FOLDER_TERMS),
    binds,
    consequences,
    async createVolumes() {
      await data.recordPaths();
      await data.createVolumes(binds, await data.homesOf(binds));
    },
  };
}

/** Tells whether a mount's line is replaced. That of a machine's path stays as it was written. */
function isLocal({ source, isRelative }: PathMount, binds: readonly BindPlan[]): boolean {
  return isRelative || binds.some((bind) => bind.source === source && bind.action !== "host");
}

/** Gives a container the lines of its local paths. Each mount keeps the options that it was written with. */
function writeMounts(user: PathUser, service: PlannedService, binds: readonly BindPlan[]): void {
  const lines = service.mounts.flatMap((planned) => {
    const written = user.mounts[planned.index]!;
    if (!isLocal(written, binds)) return [];
    return linesOf(planned).map((line) => withOptions(line, written.options));
  });

  for (const section of SECTIONS) {
    const own = lines.filter((line) => line.section === section);
    for (const { key, value } of own) user.draft.add(section, key, value);
  }
}

function withOptions(line: MountLine, options: readonly string[]): MountLine {
  if (line.section !== "Container") return line;
  const result = { ...line };
  for (const option of options) if (!COVERED_OPTIONS.test(option)) addMountOption(result, option);
  return result;
}

/** Throws if a container is no longer valid, as when an option of a mount does not fit its treatment. */
function checkRewrittenUnits(folder: Folder, services: readonly PlannedService[]): void {
  const messages = new PathMessages();
  for (const { draft, mounts } of services.flatMap(({ users }) => users)) {
    const suspect = mounts.find(
      ({ options }) => !options.every((one) => COVERED_OPTIONS.test(one)),
    );
    messages.addUnitError(draft.path, suspect ?? mounts[0]!, draft.load());
  }
  messages.check(folder.name);
}

/** Keeps a container with the machine's paths that it mounts. They are most likely on this machine. */
function writeHostTie({ draft, unit, group }: PathUser, { hostTie }: PlannedService): void {
  const { sticky, home } = hostTie;
  if (sticky) unit.own.add("X-Flotilla", "Sticky", "yes");
  if (home === undefined || home === "any") return;

  draft.add(SECTION, "Home", home);
  for (const { own } of group) own.add("X-Flotilla", "Affinity", `flotilla.machine=${home} 100`);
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
    .filter((source) => !data.some((path) => isWithin(source, path)));
  return roots.length === 0 ? undefined : (await scan(roots, data)).digest.slice(0, 16);
}
