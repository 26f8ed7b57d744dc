import { isActiveDeployment } from "@flotilla/client/internal";
import type { Caller } from "../../../api/auth/caller.js";
import { type CopyRecord, isFolderProject } from "../../projects/index.js";
import type { DeploymentLog } from "../queue/deployment-log.js";
import { type CopyOptions, hasRunAsOriginal, isEmpty } from "./copy-record.js";
import { mayCopy } from "./plan-copy.js";

/**
 * Makes an unused name that of a copy without data, after its first `up --from` has failed. A plain `up` is
 * then refused, as after the removal of a copy. It would otherwise mount the source's directories and volumes.
 */
export async function reserveAsCopy(
  project: string,
  from: string,
  caller: Caller,
  options: CopyOptions & { readonly deployments: DeploymentLog },
): Promise<void> {
  const { writer, deployments } = options;
  if (await hasRunAsOriginal(project, options)) return;
  const isDeploying = deployments.list(project).some(({ record }) => isActiveDeployment(record));
  const isUsed = isDeploying || !isEmpty(project, options) || isFolderProject(project, options);
  // A copy inherits its source's images. A caller that may not copy it cannot mount its data either.
  if (project === from || isUsed || !mayCopy(project, from, caller, options)) return;

  const copy: CopyRecord = {
    from,
    state: "removed",
    allowEgress: false,
    hosts: {},
    withheld: { hosts: [], ports: [] },
  };
  await writer.create([project]);
  await writer.update(project, (known) => ({ record: known.copy ? known : { ...known, copy } }));
}
