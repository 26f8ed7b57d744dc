import type { GitObstacle, KnownFinding } from "@flotilla/client";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FollowRecord } from "./records.js";

/** A forge or a home's uplink is often down for a moment. That needs no alert. */
const OUTAGE_MS = 600_000;

/** Reports the followed projects that do not get their newest commit. */
export function gitFindings(view: ClusterView, now: number): KnownFinding[] {
  return [...view.records.gitFollow].flatMap(([project, { value }]) =>
    findingsOf(project, value, now),
  );
}

function findingsOf(project: string, record: FollowRecord, now: number): KnownFinding[] {
  const { paused, unreachable, outcome } = record;
  const finding = (
    code: KnownFinding["code"],
    { message, hint = `flotilla git status ${project}` }: GitObstacle,
    key: string,
  ): KnownFinding => {
    const severity = code === "git-commit-failed" ? "error" : "warning";
    return { severity, code, where: `project ${project}`, key, what: message, hint };
  };
  if (paused !== undefined) {
    return paused.reason === "user" ? [] : [finding("git-paused", paused, paused.reason)];
  }

  const findings: KnownFinding[] = [];
  if (unreachable !== undefined) {
    const { obstacle, at } = unreachable;
    const isBrief = obstacle.reason === "no-connection" && now - at < OUTAGE_MS;
    if (!isBrief) findings.push(finding("git-unreachable", obstacle, obstacle.reason));
  }
  if (outcome?.obstacle !== undefined) {
    const code = outcome.state === "waiting" ? "git-commit-waiting" : "git-commit-failed";
    // A later commit with the same inputs is the same finding, so it is not reported again.
    findings.push(finding(code, outcome.obstacle, (outcome.inputs ?? outcome.commit).slice(0, 12)));
  }
  return findings;
}
