import type { FindingCode, KnownFinding } from "@flotilla/client";
import { failedUpdateHint } from "@flotilla/client/internal";
import { isOutdated, OLDEST_RELEASE } from "@flotilla/internal";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { updateStatus } from "./progress.js";

/** Problems with the machines' releases, the latest update and the channels. */
export function updateFindings(view: ClusterView): KnownFinding[] {
  const { update, machines, channels } = updateStatus(view);
  const findings: KnownFinding[] = [];
  const warn = (code: FindingCode, where: string, what: string, hint: string): void => {
    findings.push({ severity: "warning", code, where, what, hint });
  };
  for (const { value: machine } of view.machines.values()) {
    if (!isOutdated(machine)) continue;
    const what = `it runs a release before ${OLDEST_RELEASE}, which cannot share a cluster with this one`;
    const hint = "stop flotillad there, unless flotilla update status shows that an update follows";
    findings.push({ severity: "error", code: "mixed-versions", where: machine.name, what, hint });
  }
  const name = `the ${update?.isRollback ? "rollback of" : "update to"} ${update?.version}`;
  if (update?.phase === "failed") {
    const hint = failedUpdateHint({ update, machines });
    warn("update-failed", "cluster", `${name} has stopped: ${update.reason}`, hint);
  } else if (update?.phase === "paused") {
    warn("update-paused", "cluster", `${name} is paused`, "run flotilla update resume");
  }
  for (const machine of update?.isRollback ? [] : machines) {
    if (machine.state !== "skipped") continue;
    const what = `${name} leaves this machine out: ${machine.reason}`;
    warn("update-skipped", machine.name, what, "see docs/clusters/update-flotilla.md");
  }
  for (const { name: channel, error } of channels) {
    if (error === undefined) continue;
    const hint = "check the server, or run flotilla update unfollow";
    warn("update-channel", "cluster", `cannot follow channel ${channel}: ${error}`, hint);
  }
  return findings;
}
