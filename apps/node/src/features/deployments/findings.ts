import type { KnownFinding } from "@flotilla/client";
import type { FeatureContext } from "../feature.js";
import type { DeploymentLog } from "./queue/deployment-log.js";
import { unawaitedFailures } from "./queue/unawaited-failures.js";

interface Source extends Pick<FeatureContext, "view"> {
  readonly deployments: DeploymentLog;
}

/** Reports the failed updates that no command has reported, because it did not wait for them. */
export function deploymentFindings({ view, deployments }: Source): KnownFinding[] {
  const findings: KnownFinding[] = [];
  for (const project of view.records.project.keys()) {
    const failures = unawaitedFailures(deployments.list(project), view);
    for (const [service, { phase, reason }] of failures) {
      const outcome = phase === "failed" ? "has stopped" : "was rolled back";
      findings.push({
        severity: "error",
        code: "service-update-failed",
        where: `project ${project}`,
        key: service,
        what: `the update of ${service} ${outcome}: ${reason}`,
        hint: `flotilla compose -p ${project} logs ${service} shows more; fix it and run up again`,
      });
    }
  }
  return findings;
}
