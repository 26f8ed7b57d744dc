// The work that a command leaves undone. It does the rest, and then fails unless that is accepted.
import type { Consequence } from "./api/consequences.js";
import type { ReachedContainer } from "./api/deployments/plan.js";
import type { DeploymentInfo } from "./api/deployments/progress.js";
import type { DownMachine } from "./api/machines.js";
import { acceptOptions, consequence } from "./consequences.js";

type Machines = readonly Pick<DownMachine, "id" | "name">[];

/** Returns the work that a deployment leaves undone because machines are down. */
export function missedBy(
  action: DeploymentInfo["action"],
  reaches: readonly ReachedContainer[],
  down: Machines,
): Consequence[] {
  if (action === "start") return [];
  return action === "restart"
    ? missedRequests("restart", reaches, down)
    : unconfirmedStops(reaches, down);
}

/** Returns the stops that are not confirmed. A machine that counts as down may only be partitioned. */
export function unconfirmedStops(
  reaches: readonly ReachedContainer[],
  down: Machines,
): Consequence[] {
  return onDownMachines(reaches, down).map(({ name, machines }) =>
    consequence(
      "may-still-run",
      name,
      `cannot confirm the stop of ${name}: cannot reach ${machines.join(", ")}`,
      `the stop takes effect when the machine returns; ${ifGone(machines)}`,
    ),
  );
}

/**
 * Returns the containers that a restart or a signal misses, because it is not stored for later. A replica
 * that has failed over is not among them.
 */
export function missedRequests(
  verb: string,
  reaches: readonly ReachedContainer[],
  down: Machines,
): Consequence[] {
  const unreported = reaches.filter(({ isReported }) => !isReported);
  return onDownMachines(unreported, down).map(({ name, machines }) =>
    consequence(
      "unreachable",
      name,
      `cannot ${verb} ${name}: cannot reach ${machines.join(", ")}`,
      `repeat this command when the machine returns; ${ifGone(machines)}`,
    ),
  );
}

/** Returns the texts of the error for work that was left undone, which must not be empty. */
export function describeUndone(undone: readonly Consequence[]): {
  readonly message: string;
  readonly details: readonly string[];
  readonly hint: string;
} {
  const [message = "", ...details] = undone.map((each) => each.message);
  const hints = new Set(undone.flatMap(({ hint }) => hint ?? []));
  const hint = [...hints, `to count this as a success, add ${acceptOptions(undone)}`].join("; ");
  return { message, details, hint };
}

/** Returns the names of the containers that machines which are down may have, and of those machines. */
function onDownMachines(
  reaches: readonly ReachedContainer[],
  down: Machines,
): { readonly name: string; readonly machines: readonly string[] }[] {
  return reaches.flatMap(({ name, containerName = name, machines: ids }) => {
    const machines = down.filter(({ id }) => ids.includes(id)).map((machine) => machine.name);
    return machines.length === 0 ? [] : { name: containerName, machines };
  });
}

function ifGone(machines: readonly string[]): string {
  return `if it is gone permanently, an admin can run flotilla machine remove ${machines.join(" ")}`;
}
