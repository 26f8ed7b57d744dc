import type { UpRequest } from "@flotilla/client";
import { managerWithout } from "@flotilla/client/internal";
import { NodeError } from "../../../errors.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";

/** Throws NodeError if the cluster could fail to undo an `up` that asks to be atomic. */
export function checkAtomic(
  { atomic, until = "ready" }: Pick<UpRequest, "atomic" | "until">,
  view: ClusterView,
): void {
  if (!atomic) return;
  if (until !== "ready") {
    throw new NodeError("bad-request", "an atomic up must wait until its services are ready", {
      hint: "leave out either atomic or until",
    });
  }

  const machines = [...view.machines.values()].map(({ value }) => value);
  const outdated = managerWithout(machines, "releases");
  if (outdated === undefined) return;
  const message = `cannot deploy atomically: the manager ${outdated.name} runs an earlier release`;
  throw new NodeError("update-conflict", message, {
    hint: "update it first, or deploy without --atomic",
  });
}
