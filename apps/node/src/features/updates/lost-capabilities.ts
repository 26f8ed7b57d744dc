import { isConstantCapability } from "../../agent/presence/constant-capabilities.js";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { CapabilityUsers } from "../feature.js";
import { usersOf } from "./capability-users.js";
import type { Update } from "./context.js";
import { type KnownMachine, knownMachines, progressOf } from "./progress.js";

/** The most users of one capability that a refusal names. */
const USERS_MAX = 10;

/** Every rollback's target has these, wherever the running release has them. */
const IN_EVERY_RELEASE = [
  "aci",
  "containers",
  "docker-engine",
  "ingress",
  "manager",
  "network",
  "pods",
  "pools",
  "secrets",
  "updates",
];

/** The capabilities of a machine that another release lacks, and those that it may lack. */
interface Loss {
  readonly certain: readonly string[];
  readonly possible: readonly string[];
}

/**
 * Throws NodeError if a rollback would take a capability in use from a machine. Unless `force` is set,
 * it also throws if that cannot be ruled out.
 */
export function refuseLostCapabilities(
  view: ClusterView,
  update: Update,
  others: CapabilityUsers,
  force: boolean,
): void {
  const [problems, doubts] = [new Set<string>(), new Set<string>()];
  for (const machine of knownMachines(view)) {
    const { progress, target } = progressOf(machine, update, view);
    // A machine that the update did not change can only get a newer release.
    if (progress !== "pending" || target === undefined || !update.restore?.[machine.id]) continue;
    const { certain, possible } = lossOf(machine, target.id, view);
    for (const capability of [...certain, ...possible]) {
      if (isConstantCapability(capability)) continue;
      const users = usersOf(capability, machine, view, others);
      if (users?.length === 0) continue;
      const isCertain = certain.includes(capability);
      const lack = isCertain
        ? `release ${target.version} lacks ${capability}`
        : `release ${target.version} on ${machine.name} may lack ${capability}`;
      if (users === undefined) doubts.add(`${lack}, and this manager cannot tell what uses it`);
      else (isCertain ? problems : doubts).add(`${lack}, used by ${listed(users)}`);
    }
  }
  if (problems.size > 0) {
    const message = "cannot roll back: the release lacks capabilities in use";
    throw new NodeError("update-conflict", message, {
      diagnostics: [...problems],
      hint: "remove these uses first, or update to a fixed release",
    });
  }
  if (doubts.size === 0 || force) return;
  const message = "cannot roll back: the release may lack capabilities in use";
  throw new NodeError("update-conflict", message, {
    diagnostics: [...doubts],
    hint: "remove these uses first, or add --force if all of them worked with that release",
  });
}

function lossOf({ record, report }: KnownMachine, release: string, view: ClusterView): Loss {
  // If it comes back, its launcher returns it to the release that was last marked good.
  if (record === undefined && report?.current.id === release) return { certain: [], possible: [] };
  const previous = report?.previous?.id === release ? report.previous : undefined;
  const ofAnyMachine = [...view.machines.values()].flatMap(({ value }) => value.capabilities ?? []);
  const has = record ? (record.capabilities ?? []) : (previous?.lacks ?? ofAnyMachine);
  const added = [...new Set(has)].filter((name) => !previous?.capabilities.includes(name));
  // A machine has no `lacks` before the end of its trial.
  const certain = previous?.lacks ?? (previous && record ? added : []);
  const possible = added.filter((name) => ![...certain, ...IN_EVERY_RELEASE].includes(name));
  return { certain, possible };
}

function listed(users: readonly string[]): string {
  const more = users.length > USERS_MAX ? ` and ${users.length - USERS_MAX} more` : "";
  return `${users.slice(0, USERS_MAX).join(", ")}${more}`;
}
