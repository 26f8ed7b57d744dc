import type { DownMachine, ReachedContainer } from "@flotilla/client";
import { missedBy } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";
import { downMachines } from "../../../state/membership/roster.js";
import type { Program } from "../plan/program.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { DeploymentRecord } from "../records.js";
import type { DeploymentControllerOptions } from "./options.js";

type Options = Pick<DeploymentControllerOptions, "view" | "deployments" | "reader">;

/** The number of containers that a record names. Any one of them fails the command. */
const NAMED_MAX = 500;

/** Returns the fields that record what a deployment leaves undone, although its tasks have succeeded. */
export function findUndone(
  { project, record: { action } }: StoredDeployment,
  { plan }: Program,
  options: Options,
): Pick<DeploymentRecord, "undone" | "lost"> {
  const down = downMachines(options.view);
  const earlier = action === "down" ? lostEarlier(project, down, options) : [];
  const byUnit = new Map([...earlier, ...(plan.reaches ?? [])].map((each) => [each.unit, each]));
  const missed = [...byUnit.values()]
    .filter(({ machines }) => down.some(({ id }) => machines.includes(id)))
    .slice(0, NAMED_MAX);

  const undone = [...(plan.undone ?? []), ...missedBy(action, missed, down)];
  const removes = isOneOf(action, ["down", "rm", "up", "rollback"]);
  return { undone, ...(removes && missed.length > 0 && { lost: missed }) };
}

/**
 * Returns the containers that earlier deployments have removed from machines which have been down ever since.
 * They have no units any more, and a repeated `down` must not report an empty project as stopped.
 */
function lostEarlier(
  project: string,
  down: readonly DownMachine[],
  { deployments, reader }: Options,
): ReachedContainer[] {
  if (reader.units(project).length > 0) return [];

  return deployments.list(project).flatMap(({ record: { lost = [], endedAt = 0 } }) => {
    const stillDown = down.filter(({ since = 0 }) => since <= endedAt).map(({ id }) => id);
    return lost
      .map((each) => ({ ...each, machines: each.machines.filter((id) => stillDown.includes(id)) }))
      .filter(({ machines }) => machines.length > 0);
  });
}
