import type { StoredData } from "../../../state/placement/placement-constraint.js";

/** Says how to remove a machine that holds data. */
export function removalHint(name: string, isUp: boolean, data: readonly StoredData[]): string {
  if (isUp) {
    const drain = `run flotilla machine drain ${name}, which prints the volume move for each unit that stays; move or remove the volumes that no unit uses`;
    const steps = data.map(({ hint = drain }) => hint);
    return [...new Set(steps), "with --force, the cluster loses that data"].join("; ");
  }
  const remove = `flotilla machine remove --force ${name}`;
  return data.every(({ isUnused }) => isUnused)
    ? `no unit uses that data. If the machine is lost, run ${remove}, which gives it up`
    : `start it and move its data first. If it is lost, run ${remove}, which gives up the data there; flotilla doctor shows how to bring its units back`;
}
