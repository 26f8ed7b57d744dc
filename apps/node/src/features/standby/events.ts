import type { EventSources } from "../../api/events/cluster-event.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { failoversOf } from "./status.js";

/** Reports failovers, planned moves and new standbys. */
export function standbyEvents(view: ClusterView): EventSources {
  return {
    volume({ name, before, after }) {
      const standby = after?.standby?.machine;
      if (after?.standby === undefined || before === undefined) return undefined;
      const isFailover = after.failovers?.[0]?.at !== before.failovers?.[0]?.at;
      const isMove = after.machine !== before.machine;
      if (!isMove && standby === before.standby?.machine) return undefined;
      return {
        type: "volume",
        volume: name,
        change: isFailover ? "failover" : isMove ? "move" : "standby",
        machineName: after.machineName,
        ...(standby && { standbyName: nameOfMachine(view, standby) }),
        ...(isFailover && { failover: failoversOf(view, after)[0]! }),
      };
    },
  };
}
