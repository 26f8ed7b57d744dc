import type { Warning } from "@flotilla/client";
import type { Caller } from "../../../../api/auth/caller.js";
import type { GuardedWrite } from "../../../../state/writes/guarded-writes.js";
import type { TagDigests } from "../../../images/index.js";
import type { Program } from "../../plan/program.js";
import type { Request } from "../../plan/request.js";
import type { Candidate, Planned } from "../../protection/candidate.js";
import type { StoredDeployment } from "../../queue/deployment-log.js";
import type { DeploymentRecord } from "../../records.js";
import type { Parts } from "../parts.js";

/** A request for one project. */
export interface Command<Given extends Request> {
  readonly project: string;
  readonly given: Given;
  readonly caller: Caller;
  /** The images that the deployment has built or pulled so far. */
  readonly staged: TagDigests;
}

/** A plan, and the deployment that has reserved the project for it. */
export interface Reserved extends Candidate {
  readonly stored: StoredDeployment;
}

/** A deployment that has passed every check. */
export interface Admitted extends Reserved {
  /** Its files have their pins. */
  readonly program: Program;
  readonly warnings: readonly Warning[];
  /** The images, secrets, config files and checkpoints that existed while it was checked. */
  readonly existing: ReadonlySet<string>;
}

/** A deployment whose preparations are stored. One transaction accepts it. */
export interface Accepted extends Admitted {
  /** The digests that become the project's own in that transaction. */
  readonly tags?: TagDigests;
  /** Its other writes. Each is skipped if its conditions fail. */
  readonly writes?: readonly GuardedWrite[];
  /** The images of an update, and the way back from a failed version. */
  readonly update?: Pick<DeploymentRecord, "updates" | "lastWorked">;
}

/** The way of one action from a request to a deployment that the leader can run. */
export interface Handler<Given extends Request> {
  /** Changes nothing. Throws NodeError to refuse the request. */
  plan(command: Command<Given>, parts: Parts): Promise<Planned>;
  /** Checks a plan, and stores what must exist before the deployment is accepted. */
  prepare(reserved: Reserved, parts: Parts): Promise<Accepted>;
}
