import { concluded, type Declaration, type Reading } from "../../projects/index.js";
import type { DeploymentLog } from "./deployment-log.js";

/**
 * Returns a project's declaration once its pending deployment, which must have ended, is concluded.
 * A deployment whose record is gone counts as failed.
 */
export function withoutPending(
  project: string,
  { declaration, deployed }: Reading,
  deployments: DeploymentLog,
): Declaration {
  const { record } = deployments.find(project, declaration.pending?.deployment ?? "") ?? {};
  return concluded(declaration, record?.phase === "done", deployed);
}
