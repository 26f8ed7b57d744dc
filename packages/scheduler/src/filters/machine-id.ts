import type { Tie } from "../types.js";
import type { Filter } from "./filter.js";
import { NAME_KEY } from "./machine-metadata.js";

/** The length of fleet's short machine IDs. */
const SHORT_ID_LENGTH = 8;
/** No machine has this ID. */
const NOWHERE = "\0";

function names(wanted: string | undefined, id: string): boolean {
  return wanted === undefined || wanted === id || wanted === id.slice(0, SHORT_ID_LENGTH);
}

/** Returns the one machine that both MachineID= and the tie allow, or undefined if any will do. */
export function onlyMachine(wanted: string | undefined, tie: Tie | undefined): string | undefined {
  if (tie === undefined) return wanted;
  return tie.machine !== undefined && names(wanted, tie.machine) ? tie.machine : NOWHERE;
}

/** MachineID= and ties: this machine only, by its full ID or the first eight characters. */
export const machineId: Filter = {
  option: "MachineID",
  passes: ({ machineId: wanted }, { id }) => names(wanted, id),
  explain: ({ job: { fleet, tie } }, { id, machine }) => {
    if (tie !== undefined && tie.machine !== id) return tie.reason;
    const wanted = fleet?.machineId ?? "";
    return machine.metadata[NAME_KEY] === wanted
      ? `MachineID= takes an ID, not a name: use Machine=${wanted} in [X-Flotilla]`
      : `needs MachineID=${wanted}, which does not match`;
  },
};
