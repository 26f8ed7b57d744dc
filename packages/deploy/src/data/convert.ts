/** Converts a project for one cluster. The result depends on where its data is and its services can run. */

import type { Client, CopyRequest, MachineInfo, UnitInfo, UnitStateInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import {
  type BindPlan,
  bindMountsOf,
  type Conversion,
  type ConvertOptions,
  convertProject,
  localFiles,
} from "@flotilla/compose/convert";
import type { DeployContext } from "../context.js";
import { deployedFiles } from "../project/deployed-files.js";
import { externalRestrictions } from "../project/external-networks.js";
import { ifAbsent } from "../project/ownership.js";
import type { LoadProject } from "../project/selection.js";
import type { StoredFiles } from "../project/stored-files.js";
import { comingVolumes } from "../up/copy.js";
import { inOrderOfUse, linksOn } from "./checkouts.js";
import type { ClusterConversion } from "./cluster-conversion.js";
import { fetchEligibility, type IsEligible } from "./eligibility.js";
import { markEndingOverrides } from "./ending-overrides.js";
import { type DataFacts, type DataGroup, dataGroups, hasData, isInEffect } from "./groups.js";
import { knownPathsOf, NO_PATHS, readOverrides } from "./known-paths.js";
import { localMachine } from "./local-machine.js";
import { hasStandby } from "./standby-loss.js";

/** The state of the cluster that a command has read already. */
export interface ClusterState {
  readonly stored: StoredFiles | Promise<StoredFiles>;
  readonly machines: readonly MachineInfo[];
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
  /** Loads the files again, if the project can have inactive profiles. */
  readonly load?: LoadProject;
  /** Tells whether a service is recreated even if it is unchanged. */
  readonly recreates?: (service: string) => boolean;
  /** The treatment of local paths that the project must keep. */
  readonly binds?: readonly BindPlan[];
  readonly copy?: CopyRequest | undefined;
  /** Services that get new containers exchange their overrides of 0.5.0 for linked volumes. */
  readonly endsOverrides?: boolean;
  /** The deployed files by unit name, if `units` does not show them as those of the project. */
  readonly deployed?: ReadonlyMap<string, string>;
}

/** Reads the cluster and converts a project. It changes nothing. */
export async function convertForCluster(
  context: DeployContext,
  project: Project,
  state: ClusterState,
): Promise<ClusterConversion> {
  const { api } = context;
  const { machines, units, states } = state;
  const hasBinds = bindMountsOf(project).length > 0;
  const [
    volumes,
    deployed,
    ownMachine,
    wholeProject,
    copied,
    subnets,
    externalNetworks,
    recordedPaths,
  ] = await Promise.all([
    api.volumes.list(),
    state.deployed ?? deployedFiles(api, project.name, units),
    hasBinds ? localMachine(context, machines, project.directory) : undefined,
    project.disabledServices.length > 0 ? loadAllProfiles(state) : undefined,
    hasBinds ? comingVolumes(api, project.name, state.copy) : undefined,
    subnetSupport(api, project),
    externalRestrictions(api, project),
    hasBinds ? api.volumes.projectPaths(project.name).catch(ifAbsent) : NO_PATHS,
  ]);
  const facts = { project: project.name, machines, volumes, units, states, deployed };

  // A copy uses no path in place, because that may hold the data of its source.
  const local = copied ? undefined : ownMachine;
  const paths = recordedPaths ?? (await readOverrides(api, project.name, local));
  const { fingerprint } = await state.stored;

  const existing = inOrderOfUse(volumes.filter(hasData), paths);
  const linked = existing.filter((volume) => isInEffect(volume) && volume.path !== undefined);
  const copiedVolumes = new Set(copied);
  const knownPaths = knownPathsOf(paths, facts);
  const options: ConvertOptions = {
    files: localFiles,
    fingerprint,
    recreates: state.recreates,
    binds: state.binds,
    deployed,
    wholeProject,
    privateVariables: machines.every(canHideVariables) ? "secret" : "unsupported",
    backupSettings: "service",
    subnets,
    externalNetworks,
    knownPaths,
    existingVolumes: new Set([...existing.map(({ name }) => name), ...copiedVolumes]),
    linkedVolumes: new Set(linked.map(({ name }) => name)),
    copiedVolumes,
  };

  async function convertWith(given: ConvertOptions): Promise<ClusterConversion> {
    const conversion = local
      ? await convertOnMachine(api, project, given, local, facts)
      : await convertProject(project, given);
    const groups = dataGroups(conversion.services, facts);
    return { conversion, groups, facts, paths, local, copiedVolumes, wholeProject };
  }

  // Only a conversion that keeps all overrides shows which services change for other reasons.
  const cluster = await convertWith(options);
  if (!state.endsOverrides) return cluster;
  const overrides = markEndingOverrides(knownPaths.overrides, cluster, state.recreates);
  if (!overrides.some(({ isEnding }) => isEnding)) return cluster;
  return convertWith({ ...options, knownPaths: { ...knownPaths, overrides } });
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
  const links = linksOn(local.id, facts.volumes);
  const convert = (
    canRunHere: readonly string[],
    onlyHere: readonly string[],
  ): Promise<Conversion> => {
    const canRun = (service: string): boolean => canRunHere.includes(service);
    const isOnlyChoice = (service: string): boolean => onlyHere.includes(service);
    return convertProject(project, {
      ...options,
      localMachine: { id: local.id, canRun, isOnlyChoice, links },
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
async function loadAllProfiles({ load }: ClusterState): Promise<Project | undefined> {
  return load?.({ profiles: ["*"] }).catch(() => undefined);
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
