/**
 * A revision is what a user has asked for. It is stored when its deployment is accepted, and never
 * rewritten. What became of it is a record of its own.
 */
import type { ProjectRevision } from "@flotilla/client";
import type { ProjectSpec } from "../declaration/records.js";
import type { UnitGroup } from "./deployed-state.js";

/** Says who has asked for a revision, when and how. */
export type Origin = Pick<ProjectRevision, "author" | "cause" | "restores" | "at">;

/** All services of a project, as a request wants them. It includes those that the request leaves alone. */
export interface Revision
  extends Origin,
    Pick<ProjectRevision, "revision" | "services" | "changed"> {
  /** The definitions of its services with their pins and replicas, sorted by unit name. */
  readonly groups: readonly UnitGroup[];
  /** The named volumes that its units have. */
  readonly volumes: readonly string[];
  /** Its services' settings, the project's, and its source. Absent in a very large or very old revision. */
  readonly spec?: ProjectSpec;
}
