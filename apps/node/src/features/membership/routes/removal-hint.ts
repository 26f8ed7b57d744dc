import type { StoredData } from "../../../state/placement-constraint.js";

/** Says how to remove a machine that holds data. */
export function removalHint(name: string, isUp: boolean, data: readonly StoredData[]): string {
  if (isUp) {
    return `run flotilla machine drain ${name}, then flotilla volume move for each volume that you need and flotilla volume rm --machine ${name} for the others; with --force, the cluster loses that data`;
  }
  const remove = `flotilla machine remove --force ${name}`;
  return data.every(({ isUnused }) => isUnused)
    ? `no unit uses that data. If the machine is lost, run ${remove}, which gives it up`
    : `start it and move its data first. If it is lost, run ${remove}, which gives up the data there; flotilla doctor shows how to bring its units back`;
}
