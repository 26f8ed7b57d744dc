import type { CheckpointPolicy } from "@flotilla/client";
import { consequence } from "@flotilla/client/internal";
import type { Program } from "../../plan/program.js";
import { withConsequences } from "../../plan/with-consequences.js";
import { expiredCheckpoints, KEPT_BY_DEFAULT, requestedCheckpoints } from "./policy.js";
import type { PlanOptions } from "./select-data.js";

/** The checkpoint policy of a project, before and after a request. */
interface PolicyChange {
  readonly project: string;
  readonly before: CheckpointPolicy;
  readonly after: CheckpointPolicy;
}

/**
 * Adds the consequence of a policy that keeps fewer checkpoints, if it costs one that exists. That is so even if
 * this request deletes none, because the next checkpoint may be that of an automatic update, which cannot ask.
 */
export async function withShorterRetention(
  program: Program,
  { project, before, after }: PolicyChange,
  options: PlanOptions,
): Promise<Program> {
  const [present = KEPT_BY_DEFAULT, next = KEPT_BY_DEFAULT] = [before.keep, after.keep];
  if (next >= present) return program;
  const existing = requestedCheckpoints(options.view, project);
  if (existing.length === 0) return program;

  // `expiredCheckpoints` counts a new checkpoint, which only a request that deletes some has for certain.
  const deletesNow = program.plan.dropsCheckpoints !== undefined;
  const room = deletesNow ? 0 : 1;
  const revisions = await options.revisions.known(project);
  const expiredAnyway = expiredCheckpoints(existing, revisions, present + room);
  const lost = expiredCheckpoints(existing, revisions, next + room)
    .filter((checkpoint) => !expiredAnyway.includes(checkpoint))
    .map(({ revision }) => revision);
  if (lost.length === 0) return program;

  const which = lost.length === 1 ? "checkpoint of revision" : "checkpoints of revisions";
  const when = deletesNow ? "" : " when the next one is taken";
  const message = `keeping ${next} instead of ${present} deletes the ${which} ${lost.join(", ")}${when}`;
  return withConsequences(program, [consequence("shorter-retention", "checkpoints", message)]);
}
