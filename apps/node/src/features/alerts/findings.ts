import type { KnownFinding } from "@flotilla/client";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { sendersOf } from "./sender.js";

/** Reports receivers that do not accept their alerts, and a cluster in which no machine can send any. */
export function alertFindings(view: ClusterView): KnownFinding[] {
  const { alertReceiver, alertState } = view.records;
  if (alertReceiver.size === 0) return [];
  const severity = "warning";
  if (sendersOf(view).length === 0) {
    const what = "no alerts are sent: no running manager has the cluster key";
    const hint = "start a manager that has the key, or run flotilla secret key import";
    return [{ severity, code: "alerts-stopped", where: "cluster", what, hint }];
  }
  return [...alertState].flatMap(([name, { value }]): KnownFinding[] => {
    if (value.error === undefined) return [];
    const what = `cannot deliver alerts: ${value.error}`;
    const hint = `flotilla alert test ${name} tries it; to change its URL, remove it and add it again`;
    return [{ severity, code: "alert-failing", where: `receiver ${name}`, what, hint }];
  });
}
