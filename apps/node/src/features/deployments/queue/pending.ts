import { concluded, type Declaration, type Reading } from "../../projects/index.js";
import type { DeploymentLog } from "./deployment-log.js";

/** Returns a declaration without its pending deployment, which must have ended. */
export function withoutPending(
  project: string,
  { declaration, deployed }: Reading,
  deployments: DeploymentLog,
): Declaration {
  const { record } = deployments.find(project, declaration.pending?.deployment ?? "") ?? {};
  return concluded(declaration, record?.phase === "done", deployed);
}
