import { type Advertiser, hasCapability } from "./capabilities.js";

/**
 * Every machine since 0.5.0 advertises this capability, whatever its role and its programs. Version
 * numbers cannot identify a release, because the first three all report 0.1.0.
 */
const SINCE_0_5_0 = "data-map";

/** The part of a machine's record that shows its release. */
interface Machine extends Advertiser {
  readonly name: string;
}

/** The reason why an operation must wait for an update, and the command that ends the wait. */
export interface UnfinishedUpdate {
  readonly reason: string;
  readonly hint: string;
}

/**
 * Checks whether any of these machines runs a release before 0.5.0, and returns undefined if none does.
 * Flotilla does not imitate those releases: an operation that they cannot carry out waits, or is refused.
 * Pass only machines that are up, so that a lost machine does not block the others.
 */
export function findUnfinishedUpdate(machines: readonly Machine[]): UnfinishedUpdate | undefined {
  const outdated = machines.filter((machine) => !hasCapability(machine, SINCE_0_5_0));
  if (outdated.length === 0) return undefined;

  const verb = outdated.length === 1 ? "runs" : "run";
  const reason = `${namesOf(outdated)} still ${verb} a release before 0.5.0`;
  // `flotilla update` skips these.
  const skipped = outdated.filter((machine) => !hasCapability(machine, "updates"));
  if (skipped.length === 0) return { reason, hint: "first run flotilla update apply" };

  const byHand = `install the new release on ${namesOf(skipped)} and restart its daemon`;
  return { reason, hint: `first ${byHand}; for any other machine, run flotilla update apply` };
}

function namesOf(machines: readonly Machine[]): string {
  const names = machines.map((machine) => machine.name);
  return names.sort().join(", ");
}
