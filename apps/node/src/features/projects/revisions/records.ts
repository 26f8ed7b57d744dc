/**
 * A revision is what a user has asked for. It is stored when its deployment is accepted, and never
 * rewritten. What became of it is a record of its own.
 */
import type { ProjectRevision } from "@flotilla/client";
import * as v from "valibot";
import { fields } from "../../../state/kinds/kind.js";
import {
  type ProjectSpec,
  ProjectSpecSchema,
  type Statement,
  StatementSchema,
} from "../declaration/records.js";
import type { UnitGroup } from "./deployed-state.js";
import { UnitGroupSchema } from "./stored-group.js";

/** Says who has asked for a revision, when and how. */
export interface Origin
  extends Pick<ProjectRevision, "author" | "cause" | "restores" | "at" | "provenance"> {
  /** The author's credential is limited to the project. */
  readonly isLimited?: boolean;
}

/** All services of a project at one time. */
export interface ProjectContent extends Pick<ProjectRevision, "services"> {
  /** The definitions of the services with their pins and replicas, sorted by unit name. */
  readonly groups: readonly UnitGroup[];
  /** The named volumes that their units mount. */
  readonly volumes: readonly string[];
  /** Their settings, the project's, and the source. Absent if the record would be too large with it. */
  readonly spec?: ProjectSpec;
}

/** A project as a request wants it. That includes the services that the request leaves alone. */
export interface Revision
  extends Origin,
    ProjectContent,
    Pick<ProjectRevision, "revision" | "changed"> {
  /** The ID of its deployment. Absent if it was imported. */
  readonly deployment?: string;
  /** The facts that the request has stated besides its files. Absent if it was imported. */
  readonly statement?: Statement;
}

/** The end of a deployment. It has no `outcome` if it has succeeded. */
export type Ending = Pick<ProjectRevision, "outcome" | "withData" | "notRestored" | "refusals">;

/** The differences between a revision and the project that its deployment has left. */
export interface Deviation extends Omit<ProjectContent, "groups"> {
  /** The groups that have another version or other replicas, or that were not removed. */
  readonly groups: readonly UnitGroup[];
  /** The names of the groups that have no units. */
  readonly missing: readonly string[];
}

/** What became of a revision. */
export interface RevisionResult extends Ending {
  /** That of its revision. An earlier project of the same name may have left the record. */
  readonly at: number;
  /** Absent if the project got all that the revision asks for. */
  readonly deviation?: Deviation;
  /** Its deployment has not succeeded, and has left no change. The project continues the revision before. */
  readonly isVoid?: boolean;
  /** The named volumes that did not exist when it ended, so a rollback does not miss them. */
  readonly absentVolumes?: readonly string[];
}

/**
 * A revision with its result. Its content is the project as the deployment has left it, so a service
 * that was reverted has its earlier definition. Only `RevisionLog.known` adds the verdicts.
 */
export interface StoredRevision extends ProjectContent, ProjectRevision {
  readonly requested: Revision;
  /** Absent until its deployment has ended. */
  readonly result?: RevisionResult;
}

/** A project's stored revisions, oldest first. */
export interface RevisionListing {
  readonly readable: StoredRevision[];
  /** The numbers of the others. Each may need any of the project's files, and may have worked. */
  readonly unreadable: number[];
}

const optional = v.exactOptional;
const names = v.array(v.string());
const content = {
  services: v.array(fields({ service: v.string() })),
  groups: v.array(UnitGroupSchema),
  volumes: names,
  spec: optional(ProjectSpecSchema),
};

/** The stored form of a {@link Revision}. Release 0.7.0 must be able to read it. */
export const RevisionSchema: v.GenericSchema<unknown, Revision> = fields({
  revision: v.number(),
  at: v.number(),
  author: optional(v.string()),
  isLimited: optional(v.boolean()),
  cause: v.string(),
  restores: optional(v.number()),
  provenance: optional(
    fields({
      commit: optional(v.string()),
      isDirty: optional(v.boolean()),
      message: optional(v.string()),
    }),
  ),
  deployment: optional(v.string()),
  statement: optional(StatementSchema),
  changed: names,
  ...content,
});

/** The stored form of a {@link RevisionResult}. */
export const ResultSchema: v.GenericSchema<unknown, RevisionResult> = fields({
  at: v.number(),
  outcome: optional(v.picklist(["failed", "cancelled"])),
  withData: optional(v.boolean()),
  notRestored: optional(names),
  isVoid: optional(v.boolean()),
  absentVolumes: optional(names),
  deviation: optional(fields({ ...content, missing: names })),
});
