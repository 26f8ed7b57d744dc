/** Converts a project for one cluster. The result depends on where its data is and its services can run. */
import type {
  Client,
  CopyRequest,
  MachineInfo,
  ProjectPaths,
  UnitInfo,
  UnitStateInfo,
} from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import {
  type BindPlan,
  bindMountsOf,
  type Conversion,
  type ConvertOptions,
  convertProject,
  localFiles,
} from "@flotilla/compose/convert";
import { deployedFiles } from "../conversion.js";
import type { Invocation } from "../invocation.js";
import { loadComposeProject } from "../project.js";
import type { StoredFiles } from "../stored-files.js";
import { comingVolumes } from "../up/copy.js";
import { fetchEligibility, type IsEligible } from "./eligibility.js";
import { type DataFacts, type DataGroup, dataGroups, hasData, isInEffect } from "./groups.js";
import { knownPathsOf, NO_PATHS, readProjectPaths } from "./known-paths.js";
import { localMachine } from "./local-machine.js";
import { hasStandby } from "./standby-loss.js";

/** The state of the cluster that a command has read already. */
export interface ClusterState {
  readonly stored: StoredFiles;
  readonly machines: readonly MachineInfo[];
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
  /** Tells whether a service is recreated even if it is unchanged. */
  readonly recreates?: (service: string) => boolean;
  /** The treatment of local paths that the project must keep. */
  readonly binds?: readonly BindPlan[];
  readonly copy?: CopyRequest | undefined;
}

/** A conversion, with the facts that it was made from. */
export interface ClusterConversion {
  readonly conversion: Conversion;
  readonly groups: readonly DataGroup[];
  readonly facts: DataFacts;
  readonly paths: ProjectPaths;
  /** The machine that runs this command, if the project may use its paths in place. */
  readonly local: MachineInfo | undefined;
  /** The volumes that the cluster fills with the data of the project that this one copies. */
  readonly copiedVolumes: ReadonlySet<string>;
  /** The project with all profiles, if some are inactive and their services can be loaded. */
  readonly wholeProject: Project | undefined;
}

/** Reads the cluster and converts a project. It changes nothing. */
export async function convertForCluster(
  invocation: Invocation,
  project: Project,
  state: ClusterState,
): Promise<ClusterConversion> {
  const { context } = invocation;
  const { api } = context;
  const { machines, units, states } = state;
  const hasBinds = bindMountsOf(project).length > 0;
  const [volumes, deployed, ownMachine, wholeProject, copied, subnets] = await Promise.all([
    api.volumes.list(),
    deployedFiles(api, project.name, units),
    hasBinds ? localMachine(context, machines, project.directory) : undefined,
    project.disabledServices.length > 0 ? loadAllProfiles(invocation) : undefined,
    hasBinds ? comingVolumes(api, project.name, state.copy) : undefined,
    subnetSupport(api, project),
  ]);
  const facts = { project: project.name, machines, volumes, units, states, deployed };

  // A copy uses no path in place, because that may hold the data of its source.
  const local = copied ? undefined : ownMachine;
  const paths = hasBinds ? await readProjectPaths(api, project.name, local) : NO_PATHS;

  const existing = volumes.filter(hasData);
  const linked = existing.filter((volume) => isInEffect(volume) && volume.path !== undefined);
  const copiedVolumes = new Set(copied);
  const options: ConvertOptions = {
    files: localFiles,
    fingerprint: state.stored.fingerprint,
    recreates: state.recreates,
    binds: state.binds,
    deployed,
    wholeProject,
    privateVariables: machines.every(canHideVariables) ? "secret" : "unsupported",
    backupSettings: "service",
    subnets,
    knownPaths: knownPathsOf(paths, facts),
    existingVolumes: new Set([...existing.map(({ name }) => name), ...copiedVolumes]),
    linkedVolumes: new Set(linked.map(({ name }) => name)),
    copiedVolumes,
  };

  const conversion = local
    ? await convertOnMachine(api, project, options, local, facts)
    : await convertProject(project, options);
  const groups = dataGroups(conversion.services, facts);
  return { conversion, groups, facts, paths, local, copiedVolumes, wholeProject };
}

/**
 * Converts a project on a machine of the cluster. A new path's treatment depends on where its services can
 * run, and only a conversion shows that. So a cluster of several machines can need up to three.
 */
async function convertOnMachine(
  api: Client,
  project: Project,
  options: ConvertOptions,
  local: MachineInfo,
  facts: DataFacts,
): Promise<Conversion> {
  const convert = (
    canRunHere: readonly string[],
    onlyHere: readonly string[],
  ): Promise<Conversion> => {
    const canRun = (service: string): boolean => canRunHere.includes(service);
    const isOnlyChoice = (service: string): boolean => onlyHere.includes(service);
    return convertProject(project, {
      ...options,
      localMachine: { id: local.id, canRun, isOnlyChoice },
    });
  };

  // First assume that every service runs only here, so that no new path is read.
  const all = Object.keys(project.services);
  let onlyHere = all;
  let conversion = await convert(all, onlyHere);
  const isEligible = await fetchEligibility(api, conversion.services, facts);
  const others = facts.machines.filter((machine) => machine !== local);
  const hasChoice =
    others.length > 0 &&
    conversion.binds.some((bind) => bind.inPlace && !options.linkedVolumes?.has(bind.volume));

  // Then drop that assumption for the services whose placement allows another machine.
  if (hasChoice) {
    const confined = conversion.services.filter(
      (service) => !others.some((other) => isEligible(other, [service])),
    );
    onlyHere = confined.map(({ service }) => service);
    conversion = await convert(all, onlyHere);
  }

  // The result shows which services share data, and so where that data lets them run.
  const groups = dataGroups(conversion.services, facts).filter((group) =>
    canRunOn(local, group, isEligible),
  );
  const tied = groups.filter((group) => {
    const hasPathInPlace = conversion.binds.some(
      ({ inPlace, volume }) => inPlace && group.volumes.includes(volume),
    );
    const canLeave =
      hasStandby(group) || others.some((other) => canRunOn(other, group, isEligible));
    return hasPathInPlace || !canLeave;
  });
  const canRunHere = servicesOf(groups);
  const tiedHere = servicesOf(tied).filter((service) => !onlyHere.includes(service));
  if (canRunHere.length === all.length && tiedHere.length === 0) return conversion;
  return convert(canRunHere, [...onlyHere, ...tiedHere]);
}

/** Tells whether a machine can run a group without a move of its data. */
function canRunOn(
  machine: MachineInfo,
  { services, homes, anonymousHome }: DataGroup,
  isEligible: IsEligible,
): boolean {
  return (
    machine.availability === "active" &&
    isEligible(machine, services) &&
    homes.every((home) => home.machine === machine.id) &&
    (anonymousHome ?? machine.id) === machine.id
  );
}

function servicesOf(groups: readonly DataGroup[]): string[] {
  return groups.flatMap(({ services }) => services.map(({ service }) => service));
}

/** Loads the project with all profiles. Returns undefined if that fails, as for lack of an `env_file`. */
function loadAllProfiles({ command, environment }: Invocation): Promise<Project | undefined> {
  const options = { profiles: ["*"], quiet: true };
  return loadComposeProject(command, environment, options).catch(() => undefined);
}

/** Tells whether the project's networks may choose subnets. Those of a limited credential may not. */
async function subnetSupport(
  api: Client,
  { networks }: Project,
): Promise<ConvertOptions["subnets"]> {
  const isAsked = Object.values(networks).some(({ ipam }) => ipam.config?.length);
  const caller = isAsked ? await api.membership.whoami() : undefined;
  return caller?.project === undefined ? "supported" : "not-allowed";
}

/** Tells whether a machine can give containers variables from a secret, or runs no containers. */
function canHideVariables({ capabilities = [] }: MachineInfo): boolean {
  return capabilities.includes("secrets") || !capabilities.includes("containers");
}
