import { hasCapability } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import { upMachinesWithout } from "../../state/capabilities/queries.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** The hint for every problem that an older release causes. */
export const UPGRADE_HINT = "upgrade that machine first";

function older(view: ClusterView): Records["machine"][] {
  return upMachinesWithout(view, "ingress-options");
}

/** Returns the names of the machines that can run Caddy, but whose release knows no route options. */
export function olderMachines(view: ClusterView): string[] {
  return older(view)
    .filter((machine) => hasCapability(machine, "ingress"))
    .map(({ name }) => name);
}

/** Throws NodeError if a manager would ignore `what` as the leader. */
export function requireCurrentManagers(
  view: ClusterView,
  code: "bad-unit" | "bad-request",
  what: string,
): void {
  const manager = older(view).find(({ id }) => view.records.secretManager.has(id));
  if (manager === undefined) return;
  const message = `${what}: the manager ${manager.name} runs an older release`;
  throw new NodeError(code, message, { hint: UPGRADE_HINT });
}
