/**
 * The steps that the handlers share. They are listed in the order in which a handler takes them, and
 * each says what must precede it.
 */

import { NodeError } from "../../../errors.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { GuardedWrite } from "../../../state/writes/guarded-writes.js";
import { isThere, unchanged } from "../../../state/writes/registry.js";
import { setProjectTags, type TagDigests } from "../../images/index.js";
import {
  type Declaration,
  declarationWrite,
  deployedGroups,
  type Reading,
} from "../../projects/index.js";
import { isTimer } from "../plan/names.js";
import type { Program, Task } from "../plan/program.js";
import { putOps } from "../plan/put-ops.js";
import { stableVersions } from "../plan/version-readiness.js";
import { holdWrites } from "../protection/holds.js";
import type { StoredDeployment } from "../queue/deployment-log.js";
import { withoutPending } from "../queue/pending.js";
import type { DeploymentRecord, TaskRecord } from "../records.js";
import { admit } from "./admission.js";
import type { Accepted, Admitted, Reserved } from "./handlers/handler.js";
import { tagsToSet, withTagsInCommit } from "./image-tags.js";
import type { Parts } from "./parts.js";
import { claimsOfProgram, existingResources } from "./program-claims.js";
import { stagedDigests } from "./staged-images.js";

/** An admitted deployment, with the digests that become the project's own before it starts. */
interface Tagged extends Admitted {
  readonly tags: TagDigests;
}

/** Applies the checks that depend on the caller, and pins the files. It precedes every write. */
export async function check(
  reserved: Reserved,
  parts: Pick<Parts, "view" | "models" | "confinement" | "ownership" | "resolvers" | "guard">,
): Promise<Admitted> {
  const before = existingResources(parts.view);
  const { program, warnings } = await admit(reserved, parts);
  parts.guard.checkReservation(reserved);
  const existing = new Set([...before, ...existingResources(parts.view)]);
  return { ...reserved, program, warnings, existing };
}

/** Repeats the plan's warnings in the deployment. Only for an `up` do all clients show the plan first. */
export function withPlanWarnings(admitted: Admitted): Admitted {
  return { ...admitted, warnings: [...admitted.warnings, ...admitted.program.plan.warnings] };
}

/** Chooses the project's next digests from the pinned files. A program with data commits them itself. */
export function chooseTags(admitted: Admitted, { view }: Pick<Parts, "view">): Tagged {
  const { program, stored } = admitted;
  const tags = tagsToSet(admitted, program, view, stagedDigests(stored.record));
  const committing = withTagsInCommit(program, tags);
  return committing ? { ...admitted, program: committing, tags: {} } : { ...admitted, tags };
}

/** Another request with the same deployment ID has stored its program first. */
export class SubmittedTwice extends NodeError {}

/** Stores the program. If a submission is sent twice at once, only one gets beyond this step. */
export async function storeProgram(
  { stored, program }: Admitted,
  { deployments }: Pick<Parts, "deployments">,
): Promise<void> {
  if (await deployments.saveProgram(stored, program)) return;
  const message = `deployment ${stored.id} is being submitted already`;
  throw new SubmittedTwice("project-conflict", message);
}

/** Tells whether an `up` or a rollback with this program ends the project's present revision. */
export function makesRevision({ plan }: Program): boolean {
  return (
    !!plan.checkpoint?.revision ||
    !!plan.restoresData ||
    plan.services.some(({ action }) => action !== "none" && action !== "start")
  );
}

/**
 * Records the state that the deployment starts from, so it precedes every change of a unit. Resolves to
 * the number of the revision that the deployment makes, if it makes one.
 */
export async function beginRevision(
  { program, state: { project }, caller }: Admitted,
  parts: Pick<Parts, "revisions" | "ownership" | "reader" | "view" | "models">,
): Promise<number | undefined> {
  if (!makesRevision(program)) return undefined;
  const { revisions, ownership, reader, view } = parts;
  // The leader may not have seen yet that a version which is about to be replaced is stable.
  const stable = stableVersions(deployedGroups(project, parts), reader.units(project), view);
  await revisions.begin(project, caller.name, program.plan.restores, stable);
  return (ownership.project(project)?.revision ?? 0) + 1;
}

/**
 * Stores the declaration with the request's statement, reserves the new routes and holds the protected
 * ones, in one transaction. It follows the revision, which must have the earlier declaration.
 */
export async function declare(
  admitted: Admitted,
  parts: Pick<
    Parts,
    "deployments" | "guard" | "view" | "keys" | "models" | "ownership" | "revisions"
  >,
): Promise<void> {
  const { deployments, guard } = parts;
  const { id, statement } = admitted;
  const { project } = admitted.state;
  const { routes, fencing } = guard.reservation(admitted);

  const next = (reading: Reading): Declaration => ({
    ...withoutPending(project, reading, deployments),
    ...(statement && { pending: { ...statement, deployment: id } }),
  });
  const alongside = async (): Promise<GuardedWrite> => {
    const { compare, success } = await declarationWrite(project, next, parts);
    return { compare, success: [...success, ...holdWrites(admitted, parts.keys)] };
  };

  const reserve = (record: DeploymentRecord): DeploymentRecord => {
    refuseEnded({ id, record });
    return routes.length === 0 ? record : { ...record, routes };
  };
  await deployments.update(project, id, reserve, { fencing, alongside });
}

/** Makes the chosen digests the project's own. It follows every step that can refuse the deployment. */
export async function storeTags(
  { state, tags }: Tagged,
  { writer, keys }: Pick<Parts, "writer" | "keys">,
): Promise<void> {
  const writes = setProjectTags(keys, state.project, tags);
  await writer.commit(writes.map((write) => ({ compare: [], success: [write] })));
}

/**
 * Submits new services without starting them, so that volumes are placed knowing all their users, and a
 * service shows as created while it waits. Their files claim routes, so it follows `declare`.
 */
export async function submitNewServices(
  { stored: { id, key }, program: { tasks, files } }: Admitted,
  { keys, view, writer }: Pick<Parts, "keys" | "view" | "writer">,
): Promise<void> {
  // A new service may take over the name or the routes of one that is removed first. If any is
  // removed, only the services with mounts are submitted early.
  const removesUnits = tasks.flatMap(({ steps }) => steps).some(({ type }) => type === "destroy");
  const writes = tasks
    .filter(({ action }) => action === "create")
    .flatMap(({ steps }) => steps.flatMap((step) => (step.type === "put" ? step : [])))
    .filter(({ file = "" }) => file !== "" && !isTimer(file))
    .filter(({ file = "" }) => !removesUnits || mountsData(file, files[file] ?? ""))
    .flatMap(({ units, file = "" }) =>
      units.map((unit) => ({
        compare: [isThere(key), unchanged(keys.unit(unit), 0)],
        success: putOps(
          unit,
          { desired: "inactive", file },
          { keys, view, files, id, cause: "deploy" },
        ),
      })),
    );
  await writer.commit(writes);
}

/**
 * Gives the deployment its tasks, as the last step. The leader then runs them, unless the client
 * has deferred the start.
 */
export function handOver(
  { stored, request, state, program, caller, warnings, existing, revision, update }: Accepted,
  isDeferred: boolean,
  { deployments }: Pick<Parts, "deployments">,
): Promise<StoredDeployment> {
  const { project, id } = stored;
  const keepsVersions =
    request.action === "up" && request.services.some(({ recreate }) => recreate === "never");
  const { restores, checkpoint } = program.plan;
  const tasks = program.tasks.map(newTaskRecord);
  const submitted = {
    action: request.action,
    author: caller.name,
    tasks,
    warnings: [...warnings],
    claims: claimsOfProgram(request.action, program, state, existing),
    ...(keepsVersions && { keepsVersions }),
    ...(restores && { restores }),
    ...update,
    ...(checkpoint?.revision && { checkpointOf: checkpoint.revision }),
    ...(revision && { revision }),
  };
  return deployments.update(project, id, (record) => {
    refuseEnded({ id, record });
    return { ...record, ...submitted, phase: isDeferred ? "preparing" : "running" };
  });
}

function newTaskRecord(task: Task): TaskRecord {
  const { after: _, unless: _unless, steps: _steps, revert: _revert, ...described } = task;
  return { ...described, state: "waiting", step: 0 };
}

/** Throws NodeError if a deployment was cancelled or abandoned before its submission. */
export function refuseEnded({ id, record }: Pick<StoredDeployment, "id" | "record">): void {
  if (record.phase === "preparing") return;
  const cause = record.failure?.message ?? `it is ${record.phase}`;
  throw new NodeError("project-conflict", `cannot submit deployment ${id}: ${cause}`, {
    hint: "run the command again",
  });
}

/** Tells whether a container or pod mounts a volume or a path of its machine. */
function mountsData(unit: string, content: string): boolean {
  const { model } = parseUnit(unit, content);
  const { volumes = [], binds = [] } = model?.pod ?? model?.container ?? {};
  return volumes.length > 0 || binds.length > 0;
}
