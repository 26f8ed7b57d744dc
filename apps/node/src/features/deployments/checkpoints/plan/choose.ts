import { NodeError } from "../../../../errors.js";
import { type Checkpoint, checkpointsOf } from "../../../data/index.js";
import type { PlanOptions } from "./select-data.js";

/** Returns the checkpoint of a revision. Throws NodeError if it has none. */
export function findCheckpoint(
  project: string,
  revision: number,
  { view }: Pick<PlanOptions, "view">,
): Checkpoint {
  const all = checkpointsOf(view, project);
  const found = all.findLast((checkpoint) => checkpoint.revision === revision);
  if (found !== undefined) return found;
  const others = all.map((checkpoint) => checkpoint.revision).join(", ");
  throw new NodeError(
    "project-conflict",
    `revision ${revision} of project ${project} has no checkpoint`,
    {
      hint: others
        ? `name a revision that has one: ${others}; flotilla compose -p ${project} history shows their times`
        : "flotilla compose up --checkpoint takes one before it deploys",
    },
  );
}

/** Returns the checkpoint that a rollback restores. It never goes further back than it was asked to. */
export async function chooseCheckpoint(
  project: string,
  revision: number | undefined,
  options: PlanOptions,
): Promise<Checkpoint> {
  const known = (await options.revisions.known(project)).map((stored) => stored.revision);
  // The newest revision has a checkpoint only while no service is deployed.
  const newest = checkpointsOf(options.view, project).find(
    (checkpoint) => checkpoint.revision === known.at(-1),
  );
  const chosen = revision ?? newest?.revision ?? known.at(-2);
  if (chosen !== undefined && known.includes(chosen))
    return findCheckpoint(project, chosen, options);
  const problem = revision === undefined ? "no earlier revision" : `no revision ${revision}`;
  throw new NodeError("project-conflict", `project ${project} has ${problem}`, {
    hint: "flotilla compose history lists the revisions that are kept",
  });
}
