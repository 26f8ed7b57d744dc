import type { Filter } from "./filter.js";

/** MachineOf=: every named unit must already be on the machine. */
export const machineOf: Filter = {
  option: "MachineOf",
  passes: (unit, machine, cluster) => cluster.hasPeers(unit, machine),
  explain: ({ peers }, machine, cluster) => {
    const missing = peers.filter((peer) => !cluster.isOn(peer, machine));
    return `${missing.map(({ name }) => name).join(" and ")} ${missing.length > 1 ? "are" : "is"} missing`;
  },
};
