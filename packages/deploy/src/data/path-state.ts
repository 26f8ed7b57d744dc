import type { MachineInfo, UnitInfo, UnitStateInfo } from "@flotilla/client";
import { type KnownPaths, localFiles } from "@flotilla/compose/convert";
import type { MountOptions } from "@flotilla/compose/internal";
import type { DeployContext } from "../context.js";
import type { StoredFiles } from "../project/stored-files.js";
import { inOrderOfUse } from "./checkouts.js";
import type { PathState } from "./cluster-conversion.js";
import { readCopyRecords } from "./copy-records.js";
import { hasData, isInEffect } from "./groups.js";
import { knownPathsOf, NO_PATHS } from "./known-paths.js";
import { localMachine } from "./local-machine.js";

/** The application that {@link readPathState} reads the cluster for, and what is known of it already. */
export interface PathQuery {
  readonly name: string;
  /** The absolute directory that its paths start from. Undefined if it mounts none. */
  readonly directory: string | undefined;
  readonly machines: readonly MachineInfo[];
  /** The units and states of a project. They show where its services run. */
  readonly units?: readonly UnitInfo[];
  readonly states?: readonly UnitStateInfo[];
  /** The deployed files of a project, by unit name. */
  readonly deployed?: Promise<ReadonlyMap<string, string>>;
  /** The volumes that a project gets from its source, if it is a copy. */
  readonly copied?: Promise<readonly string[] | undefined> | undefined;
}

/** Reads the cluster's volumes and an application's stored treatments. */
export async function readPathState(
  context: DeployContext,
  query: PathQuery,
  stored: StoredFiles | Promise<StoredFiles>,
): Promise<PathState> {
  const { api } = context;
  const { name, directory, machines, units = [], states = [] } = query;
  const hasPaths = directory !== undefined;
  const [volumes, deployed, ownMachine, copied, paths] = await Promise.all([
    api.volumes.list(),
    query.deployed ?? new Map<string, string>(),
    hasPaths ? localMachine(api, machines, directory) : undefined,
    query.copied,
    hasPaths ? api.volumes.projectPaths(name) : NO_PATHS,
  ]);
  const facts = { project: name, machines, volumes, units, states, deployed };

  // A copy uses no path in place, because that may hold the data of its source.
  const local = copied ? undefined : ownMachine;
  const records = await readCopyRecords(api, name, hasPaths ? volumes : [], await stored);
  return { facts, paths, records, local, copiedVolumes: new Set(copied) };
}

/** Returns that state as the planner of mounts takes it. */
export function mountOptionsOf(
  { facts, paths, records, copiedVolumes }: PathState,
  { fingerprint }: StoredFiles,
): MountOptions & { readonly knownPaths: KnownPaths } {
  const existing = inOrderOfUse(facts.volumes.filter(hasData), paths);
  const linked = existing.filter((volume) => isInEffect(volume) && volume.path !== undefined);
  return {
    files: localFiles,
    fingerprint,
    knownPaths: knownPathsOf(paths, facts),
    existingVolumes: new Set([...existing.map(({ name }) => name), ...copiedVolumes]),
    linkedVolumes: new Set(linked.map(({ name }) => name)),
    volumeOrigins: records,
    copiedVolumes,
  };
}
