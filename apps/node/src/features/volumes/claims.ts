import {
  blockersOf,
  type OperationClaim,
  type Resource,
  resourcesOf,
} from "../../state/data/claims.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { VolumeMove } from "./placement.js";

/** Returns the claims of the moves and failovers in progress. */
export function moveClaims(view: ClusterView): OperationClaim[] {
  return [...view.records.volumeMove].flatMap(([id, { value: move }]): OperationClaim[] => {
    if (move.failure !== undefined) return [];
    const operation = operationOf(move);
    const subject = move.volumes[0] ? `volume ${move.volumes[0].name}` : move.units[0];
    return [
      {
        type: "operation",
        operation,
        holder: `move ${id}`,
        what: `the ${operation} of ${subject} to ${nameOfMachine(view, move.to)}`,
        hint: "wait until flotilla volume ls shows that it is over",
        resources: resourcesOfMove(move),
      },
    ];
  });
}

/** Returns the claims that keep a move from beginning now. */
export function moveBlockers(view: ClusterView, move: VolumeMove): OperationClaim[] {
  return blockersOf(view, {
    operation: operationOf(move),
    holder: "",
    resources: resourcesOfMove(move),
  });
}

function operationOf({ failover }: VolumeMove): "move" | "failover" {
  return failover === undefined ? "move" : "failover";
}

function resourcesOfMove({ to, units, volumes }: VolumeMove): Resource[] {
  const names = volumes.map(({ name }) => name);
  return [...resourcesOf("volume", names), ...resourcesOf("unit", units), `machine:${to}`];
}
