/**
 * Every machine since 0.5.0 advertises this capability, whatever its role and its programs. Version
 * numbers cannot identify a release, because the first three all report 0.1.0.
 */
const SINCE_0_5_0 = "data-map";

/** The part of a machine's record that shows its release. */
interface Machine {
  readonly name: string;
  readonly capabilities?: readonly string[] | undefined;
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
  const outdated = machines.filter((machine) => !machine.capabilities?.includes(SINCE_0_5_0));
  if (outdated.length === 0) return undefined;

  const names = outdated.map((machine) => machine.name).sort();
  const verb = names.length === 1 ? "runs" : "run";
  return {
    reason: `${names.join(", ")} still ${verb} a release before 0.5.0`,
    hint: "first update every machine with flotilla update apply",
  };
}
