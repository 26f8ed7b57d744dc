/**
 * A failed `up --atomic` is undone by an ordinary rollback. The transaction of the failure reserves the
 * project for it, so no other deployment comes between them, and any leader can submit it.
 */
import type { DeploymentFailure, DeploymentUndo } from "@flotilla/client";
import type { RequestOp } from "@flotilla/kv";
import type { Caller } from "../../../api/auth/caller.js";
import { commit } from "../../../engine/commit.js";
import { NodeError } from "../../../errors.js";
import { unchanged } from "../../../state/writes/registry.js";
import { deployedGroups, releasesOf } from "../../projects/index.js";
import type { Program } from "../plan/program.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { DeploymentRecord } from "../records.js";
import { keptServices } from "../reverts/kept-services.js";
import type { DeploymentControllerOptions } from "./options.js";

/** The decision on a failed `up`, and the reservation of its rollback. */
export interface PlannedUndo {
  readonly undo: DeploymentUndo;
  readonly writes: readonly RequestOp[];
}

/** Decides how a failed deployment is undone. Returns undefined unless it is atomic, and has a revision. */
export async function planUndo(
  { project, id, record }: StoredDeployment,
  program: Program,
  options: DeploymentControllerOptions,
): Promise<PlannedUndo | undefined> {
  const { atomic, author, revision: failed } = record;
  if (atomic === undefined || failed === undefined) return undefined;
  const { revisions, deployments, keys } = options;

  const known = await revisions.known(project);
  const release = releasesOf(known).findLast(({ revision }) => revision < failed);
  if (release === undefined) return nothingUndone("no earlier deployment has succeeded");

  const deployed = deployedGroups(project, options);
  const declared = (await revisions.get(project, failed))?.spec?.services ?? [];
  const earlierFailures = known.filter(
    ({ revision }) => revision > release.revision && revision < failed,
  );
  const forced = forcedUnits(program);
  const kept = keptServices({ release, earlierFailures, deployed, declared, forced }, options);
  // Its data has passed to a service of another name, which the rollback would remove.
  const replaced = kept.find(({ service }) => !declared.some((one) => one.service === service));
  if (replaced) return nothingUndone(`${replaced.service} cannot return: ${replaced.reason}`);

  const { revision } = release;
  const keeps = kept.map(({ service }) => service);
  const reservation: DeploymentRecord = {
    action: "rollback",
    author,
    at: Date.now(),
    phase: "preparing",
    warnings: [],
    undoes: { revision, keeps, isLimited: atomic.isLimited },
  };
  const undoId = `${id}-undo`;
  const key = keys.of("deployment", `${project}/${undoId}`);
  return {
    undo: { deployment: undoId, revision, kept },
    writes: [deployments.putOp(key, reservation)],
  };
}

/** Submits a reserved rollback with the rights of the `up`'s author. Returns its failure if it is refused. */
export async function submitUndo(
  stored: StoredDeployment,
  { revision, keeps, isLimited }: NonNullable<DeploymentRecord["undoes"]>,
  leadership: number,
  options: DeploymentControllerOptions,
): Promise<DeploymentFailure | undefined> {
  const { deployments, deployer } = options;
  const { project, id, key, modRevision, record } = stored;

  // An interrupted submission may have stored its program.
  const success = [deployments.programDeletion(stored)];
  const write = { compare: [unchanged(key, modRevision)], success };
  if (!(await commit(options, leadership, write)).succeeded) return undefined;

  const request = { action: "rollback", revision, keeps, undoesAtomicUp: true } as const;
  const limit = isLimited && { project };
  const caller: Caller = { kind: "local", role: "deploy", name: record.author, ...limit };
  try {
    await deployer.submit(project, id, { request }, caller);
    return undefined;
  } catch (error) {
    if (!NodeError.is(error) || error.code === "store-unavailable") throw error;
    const causes = error.consequences?.map(({ message }) => message) ?? error.diagnostics ?? [];
    return { code: error.code, message: [error.message, ...causes].join("; ") };
  }
}

function nothingUndone(reason: string): PlannedUndo {
  return { undo: { kept: [], reason }, writes: [] };
}

/** Lists the templates and units with `failure_action: rollback`. */
function forcedUnits({ tasks }: Program): string[] {
  return tasks
    .flatMap(({ steps }) => steps)
    .flatMap((step) => (step.type === "rollout" && step.strategy.forceRevert ? step.unit : []));
}
