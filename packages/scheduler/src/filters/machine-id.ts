import type { UnitJob } from "../types.js";
import type { Filter } from "./filter.js";
import { NAME_KEY } from "./machine-metadata.js";

/** The length of fleet's short machine IDs. */
export const SHORT_ID_LENGTH = 8;
const HEX_SHORT_ID = /^[0-9a-f]{8}$/;
/** No machine has this ID. */
const NOWHERE = "\0";

/** Returns true if MachineID= allows the machine: by its full ID or the first eight characters. */
export function names(wanted: string | undefined, id: string): boolean {
  if (wanted === undefined || wanted === id) return true;
  if (wanted !== id.slice(0, SHORT_ID_LENGTH)) return false;
  // `worker-1` is not short for `worker-10`, even while that machine is missing.
  const splitsNumber = /^\d\d/.test(id.slice(SHORT_ID_LENGTH - 1));
  return !splitsNumber || HEX_SHORT_ID.test(wanted);
}

/** Returns the one machine that MachineID=, `machine` and the tie allow, or undefined if any will do. */
export function onlyMachine({ fleet, machine, tie }: UnitJob): string | undefined {
  const exact = tie === undefined ? machine : (tie.machine ?? NOWHERE);
  if (exact === undefined) return fleet.machineId;
  return names(fleet.machineId, exact) && (machine ?? exact) === exact ? exact : NOWHERE;
}

/** Returns false if the ID from {@link onlyMachine} may be a short one. In a tie, only hex digits may be. */
export function isExactId({ machine, tie }: UnitJob): boolean {
  return machine !== undefined || (tie !== undefined && !HEX_SHORT_ID.test(tie.machine ?? ""));
}

/** MachineID=, `machine` and ties: this machine only. A machine's full ID is short for no other. */
export const machineId: Filter = {
  option: "MachineID",
  passes: ({ machineId: wanted, isExactId }, { id }, cluster) => {
    if (wanted === undefined || wanted === id) return true;
    return !isExactId && names(wanted, id) && !cluster.machines.byId.has(wanted);
  },
  explain: ({ job: { fleet, tie, machine: exact } }, { id, machine }) => {
    if (tie !== undefined && tie.machine !== id) return tie.reason;
    if (exact !== undefined && exact !== id) return `needs the machine ${exact}`;
    const wanted = fleet?.machineId ?? "";
    return machine.metadata[NAME_KEY] === wanted
      ? `MachineID= takes an ID, not a name: use Machine=${wanted} in [X-Flotilla]`
      : `needs MachineID=${wanted}, which does not match`;
  },
};
