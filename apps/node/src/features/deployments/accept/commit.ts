/** Accepts a deployment in one transaction. */
import { NodeError } from "../../../errors.js";
import { nested, transactions } from "../../../state/writes/guarded-writes.js";
import { REQUEST_BYTES } from "../../../store/node-store.js";
import { txnOpsMax } from "../../../store/txn-limit.js";
import { setProjectTags } from "../../images/index.js";
import { type Acceptance, deployedGroups } from "../../projects/index.js";
import type { Task } from "../plan/program.js";
import { stableVersions } from "../plan/version-readiness.js";
import { holdWrites } from "../protection/holds.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import type { DeploymentRecord, TaskRecord } from "../records.js";
import type { Accepted } from "./handlers/handler.js";
import { newServiceWrites } from "./new-services.js";
import type { Parts } from "./parts.js";
import { claimsOfProgram } from "./program-claims.js";
import { revisionRequestOf } from "./revision.js";
import { onlyAdds } from "./source.js";

/** The part of a request to the store that is left beside a large declaration and a large record. */
const WRITES_BYTES_MAX = REQUEST_BYTES / 12;

/**
 * Stores a deployment's revision, tasks, reserved and held routes, tags and new services. Its program and
 * its source are stored already, and nothing has referred to them so far. The leader then runs the tasks,
 * unless the client has deferred the start.
 *
 * If the tags and new services do not fit, the rest of them follows, and only then the start.
 */
export async function commitDeployment(
  accepted: Accepted,
  isDeferred: boolean,
  parts: Parts,
): Promise<StoredDeployment> {
  const { store, keys, deployments, guard, writer } = parts;
  const { project, id } = accepted.stored;
  const { routes, fencing } = guard.reservation(accepted);
  const submitted = { ...submittedFields(accepted), ...(routes.length > 0 && { routes }) };

  const tags = setProjectTags(keys, project, accepted.tags ?? {});
  const writes = [
    ...tags.map((write) => ({ compare: [], success: [write] })),
    ...(accepted.writes ?? []),
    ...newServiceWrites(accepted, parts),
  ];
  const [first = [], ...rest] = transactions(writes, WRITES_BYTES_MAX, txnOpsMax(store));
  const phase = isDeferred || rest.length > 0 ? "preparing" : "running";

  const stored = await deployments.update(
    project,
    id,
    (record) => {
      refuseEnded({ id, record });
      return record.tasks ? undefined : { ...record, ...submitted, phase };
    },
    {
      // Only a request that can change routes waits for the others that can.
      ...((accepted.statement || accepted.held) && { fencing }),
      async alongside() {
        const { compare, success, revision } = await revisionWrite(accepted, parts);
        const others = [...holdWrites(accepted, keys), ...nested(first)];
        return {
          compare,
          success: [...success, ...others],
          ...(revision && { fields: { revision } }),
        };
      },
    },
  );
  if (rest.length === 0) return stored;

  await writer.commit(rest.flat());
  return deployments.update(project, id, (record) =>
    record.phase === "preparing" && !isDeferred ? { ...record, phase: "running" } : undefined,
  );
}

/** Throws NodeError if a deployment was cancelled or abandoned before its submission. */
export function refuseEnded({ id, record }: Pick<StoredDeployment, "id" | "record">): void {
  if (record.phase === "preparing") return;
  const cause = record.failure?.message ?? `it is ${record.phase}`;
  throw new NodeError("project-conflict", `cannot submit deployment ${id}: ${cause}`, {
    hint: "run the command again",
  });
}

/** Only an `up` and a rollback have a statement, and can make a revision. */
async function revisionWrite(accepted: Accepted, parts: Parts): Promise<Acceptance> {
  const { revisions, reader, view } = parts;
  const { statement, state } = accepted;
  if (statement === undefined) return { compare: [], success: [], revision: undefined };

  const deployed = deployedGroups(state.project, parts);
  // The leader may not have seen yet that a version which is about to be replaced is stable.
  const stable = stableVersions(deployed, reader.units(state.project), view);
  const request = revisionRequestOf(accepted, statement, deployed, view);
  return revisions.acceptance(state.project, request, stable);
}

function submittedFields({
  request,
  state,
  program,
  caller,
  warnings,
  existing,
  update,
}: Accepted): Partial<DeploymentRecord> {
  const keepsVersions =
    request.action === "up" && request.services.some(({ recreate }) => recreate === "never");
  const keepsFiles =
    request.action === "up" && ((request.isDerived && !request.isEdit) || onlyAdds(request));
  const isAtomic = request.action === "up" && request.atomic === true;
  const { restores, restoresData, checkpoint } = program.plan;
  const notRestored = restoresData?.omitted.map(({ name }) => name) ?? [];
  return {
    action: request.action,
    author: caller.name,
    tasks: program.tasks.map(newTaskRecord),
    warnings: [...warnings],
    claims: claimsOfProgram(request.action, program, state, existing),
    ...(keepsVersions && { keepsVersions }),
    ...(keepsFiles && { keepsFiles }),
    ...(isAtomic && { atomic: { isLimited: caller.project !== undefined } }),
    ...(restores && { restores }),
    ...(notRestored.length > 0 && { notRestored }),
    ...update,
    ...(checkpoint?.revision && { checkpointOf: checkpoint.revision }),
  };
}

function newTaskRecord(task: Task): TaskRecord {
  const { after: _, unless: _unless, steps: _steps, revert: _revert, ...described } = task;
  return { ...described, state: "waiting", step: 0 };
}
