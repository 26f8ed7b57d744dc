import type { Filter } from "./filter.js";
import { names } from "./machine-id.js";

/** A machine with `reservedFor` runs only the units that select it, and their MachineOf= followers. */
export const reserved: Filter = {
  option: "Reserved",
  passes({ global, machineId, peers, shape }, { id, machine: { reservedFor } }) {
    if (reservedFor === undefined) return true;
    const isPinned = !global && machineId !== undefined && names(machineId, id);
    return (
      isPinned || peers.length > 0 || shape.metadata.some(([key]) => reservedFor.includes(key))
    );
  },
  explain: () => "must name the machine to run",
};
