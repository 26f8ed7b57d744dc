import type { KnownFinding } from "@flotilla/client";
import type { FeatureContext } from "../feature.js";
import type { DeploymentLog } from "./queue/deployment-log.js";

interface Source extends Pick<FeatureContext, "view"> {
  readonly deployments: DeploymentLog;
}

/** Reports the failed updates that no command has reported, because it did not wait for them. */
export function deploymentFindings({ view, deployments }: Source): KnownFinding[] {
  return [...view.records.project.keys()].flatMap((project) =>
    deployments.unreportedRollouts(project).map(({ service, phase, reason }) => ({
      severity: "error",
      code: "service-update-failed",
      where: `project ${project}`,
      key: service,
      what: `the update of ${service} ${phase === "failed" ? "has stopped" : "was rolled back"}: ${reason}`,
      hint: `flotilla compose -p ${project} logs ${service} shows more`,
    })),
  );
}
