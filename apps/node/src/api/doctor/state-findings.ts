import type { ClusterInfo, Finding } from "@flotilla/client";
import type { ClusterView } from "../../state/cluster-view.js";
import { downMachines } from "../../state/roster.js";
import { describeUnreadable } from "../../state/unreadable.js";

/** At most this many unreadable records are named. */
const UNREADABLE_MAX = 10;

/** Finds machines that are down and records that this version cannot read. */
export function stateFindings(view: ClusterView, { store }: ClusterInfo): Finding[] {
  const down = downMachines(view).map(({ id, name, since }): Finding => {
    const time = since === undefined ? "" : ` since ${utc(since)}`;
    const isManager = view.records.member.get(id)?.value.role === "manager";
    const isOutside = isManager && !store.members.some((member) => member.name === name);
    return {
      severity: "warning",
      code: "machine-down",
      where: name,
      what: `is down${time}${isOutside ? "; it is a manager, but not a member of the store" : ""}`,
      hint: `start flotillad there. If the machine is lost, run flotilla machine remove ${name}`,
    };
  });
  const unreadable = [...view.unreadable].slice(0, UNREADABLE_MAX).map(
    (key): Finding => ({
      severity: "warning",
      code: "unreadable-record",
      where: "cluster",
      what: describeUnreadable(key),
      hint: "upgrade this machine; if a unit's record is damaged, flotilla destroy removes the unit",
    }),
  );
  return [...down, ...unreadable];
}

function utc(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19).replace("T", " ")} UTC`;
}
