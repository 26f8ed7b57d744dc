import type { MachineInfo, ProjectPaths } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { BindPlan, Conversion } from "@flotilla/compose/convert";
import type { BindMount, MountOptions } from "@flotilla/compose/internal";
import type { CopyRecord } from "./copy-records.js";
import type { PlacementUnit } from "./eligibility.js";
import type { DataFacts, DataGroup, DataUser } from "./groups.js";
import type { PathTerms } from "./terms.js";

/** An application whose local paths have their treatments. */
export interface Treated<Service extends DataUser = DataUser> {
  readonly binds: readonly BindPlan[];
  readonly services: readonly Service[];
}

/** An application with local paths, such as a Compose project or a folder of units. */
export interface PathSource<Result extends Treated> {
  readonly terms: PathTerms;
  readonly serviceNames: readonly string[];
  /** Gives its paths their treatments, or throws. It may be called several times, and changes nothing. */
  convert(options: MountOptions): Promise<Result>;
  /** Returns the units with which the cluster is asked where these services and their volumes can be. */
  placementUnitsOf(services: Result["services"]): PlacementUnit[];
}

/** The cluster's state that decides the treatments of an application's paths. */
export interface PathState {
  readonly facts: DataFacts;
  readonly paths: ProjectPaths;
  /** The records of the volumes that hold copies of its paths, by volume. */
  readonly records: ReadonlyMap<string, CopyRecord>;
  /** The machine that runs this command, if the application may use its paths in place. */
  readonly local: MachineInfo | undefined;
  /** The volumes that the cluster fills with the data of the project that this one copies. */
  readonly copiedVolumes: ReadonlySet<string>;
}

/** An application that is converted for one cluster, with the facts that it was made from. */
export interface ClusterPaths<Result extends Treated = Treated> extends PathState {
  readonly source: PathSource<Result>;
  readonly conversion: Result;
  readonly groups: readonly DataGroup<Result["services"][number]>[];
  /** The bind mounts of all services, if only some are converted. */
  readonly allMounts?: readonly BindMount[] | undefined;
}

/** A Compose project that is converted for one cluster. */
export interface ClusterConversion extends ClusterPaths<Conversion> {
  /** The project with all profiles, if some are inactive and their services can be loaded. */
  readonly wholeProject: Project | undefined;
}
