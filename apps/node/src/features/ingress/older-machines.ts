import { NodeError } from "../../errors.js";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { OPTIONS_CAPABILITY } from "./protection.js";
import { INGRESS_CAPABILITY } from "./proxy/caddy-unit.js";

/** The hint for every problem that an older release causes. */
export const UPGRADE_HINT = "upgrade that machine first";

function older(view: ClusterView): Records["machine"][] {
  return [...view.machines.values()]
    .map(({ value }) => value)
    .filter(({ capabilities }) => !capabilities?.includes(OPTIONS_CAPABILITY));
}

/** Returns the names of the machines that can run Caddy, but whose release knows no route options. */
export function olderMachines(view: ClusterView): string[] {
  return older(view)
    .filter(({ capabilities }) => capabilities?.includes(INGRESS_CAPABILITY))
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
