import type { KnownFinding } from "@flotilla/client";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { CURRENT_KEY } from "./managers.js";

/** Reports an unfinished rotation of the cluster key. */
export function keyFindings(view: ClusterView): KnownFinding[] {
  const rotation = view.records.secretKey.get(CURRENT_KEY)?.value.rotation;
  if (rotation === undefined) return [];
  const began = new Date(rotation.startedAt).toISOString();
  return [
    {
      severity: "warning",
      code: "key-rotation-unfinished",
      where: "cluster",
      what: `the rotation of the cluster key that began at ${began} is unfinished`,
      hint: "flotilla secret key rotate continues it, and names the managers that it waits for",
    },
  ];
}
