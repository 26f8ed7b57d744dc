import type { SourceFile } from "@flotilla/client";
import type { Caller } from "../../../api/auth/caller.js";
import type { Statement } from "../../projects/index.js";
import type { CopyChange } from "../copies/plan-copy.js";
import type { PlanRequest } from "../plan/index.js";
import type { Program } from "../plan/program.js";
import type { ProjectState } from "../plan/project-state.js";
import type { HeldRules } from "./review-routes.js";

/** A planned deployment and its author. */
export interface Candidate {
  readonly id: string;
  readonly request: PlanRequest;
  readonly state: ProjectState;
  readonly program: Program;
  readonly caller: Caller;
  readonly copy?: CopyChange;
  /** The protected routes that must stay protected while it runs. Absent if it cannot change routes. */
  readonly held?: HeldRules;
  /** The facts that an `up` or a rollback declares besides its files. */
  readonly statement?: Statement;
  /** The files of the statement's source, if they are not stored yet. */
  readonly sourceFiles?: readonly SourceFile[] | undefined;
}

/** A plan that belongs to no deployment yet. */
export type Planned = Omit<Candidate, "id">;
