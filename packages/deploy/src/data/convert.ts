/** Converts a project for one cluster. The result depends on where its data is and its services can run. */

import type { Client, CopyRequest, MachineInfo, UnitInfo, UnitStateInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import {
  type BindPlan,
  type Conversion,
  type ConvertOptions,
  convertProject,
} from "@flotilla/compose/convert";
import type { MountOptions } from "@flotilla/compose/internal";
import { bindMountsOf } from "@flotilla/compose/internal";
import { hasCapability } from "@flotilla/internal";
import type { DeployContext } from "../context.js";
import { deployedFiles } from "../project/deployed-files.js";
import { externalRestrictions } from "../project/external-networks.js";
import type { LoadProject } from "../project/selection.js";
import type { StoredFiles } from "../project/stored-files.js";
import { comingVolumes } from "../up/copy.js";
import { chooseTreatments } from "./choose-treatments.js";
import type { ClusterConversion, PathSource } from "./cluster-conversion.js";
import { placementUnitsOf } from "./eligibility.js";
import { markEndingOverrides } from "./ending-overrides.js";
import { mountOptionsOf, readPathState } from "./path-state.js";
import { PROJECT_TERMS } from "./terms.js";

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
  const query = {
    name: project.name,
    directory: hasBinds ? project.directory : undefined,
    machines,
    units,
    states,
    deployed: deployedFiles(api, project.name, units),
    copied: hasBinds ? comingVolumes(api, project.name, state.copy) : undefined,
  };
  const [pathState, wholeProject, subnets, externalNetworks] = await Promise.all([
    readPathState(context, query, state.stored),
    project.disabledServices.length > 0 ? loadAllProfiles(state) : undefined,
    subnetSupport(api, project),
    externalRestrictions(api, project),
  ]);

  const ofProject: Omit<ConvertOptions, "files"> = {
    recreates: state.recreates,
    binds: state.binds,
    deployed: pathState.facts.deployed,
    wholeProject,
    privateVariables: machines.every(canHideVariables) ? "secret" : "unsupported",
    backupSettings: "service",
    subnets,
    externalNetworks,
  };
  const source: PathSource<Conversion> = {
    terms: PROJECT_TERMS,
    serviceNames: Object.keys(project.services),
    convert: (ofMounts) => convertProject(project, { ...ofProject, ...ofMounts }),
    placementUnitsOf,
  };

  async function convertWith(given: MountOptions): Promise<ClusterConversion> {
    const converted = await chooseTreatments(api, source, pathState, given);
    return { ...converted, wholeProject, allMounts: wholeProject && bindMountsOf(wholeProject) };
  }

  // Only a conversion that keeps all overrides shows which services change for other reasons.
  const options = mountOptionsOf(pathState, await state.stored);
  const cluster = await convertWith(options);
  if (!state.endsOverrides) return cluster;
  const { knownPaths } = options;
  const overrides = markEndingOverrides(knownPaths.overrides, cluster, state.recreates);
  if (!overrides.some(({ isEnding }) => isEnding)) return cluster;
  return convertWith({ ...options, knownPaths: { ...knownPaths, overrides } });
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
function canHideVariables(machine: MachineInfo): boolean {
  return hasCapability(machine, "secrets") || !hasCapability(machine, "containers");
}
