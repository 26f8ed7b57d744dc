import type { MachineInfo, ProjectPaths } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { Conversion } from "@flotilla/compose/convert";
import type { DataFacts, DataGroup } from "./groups.js";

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
