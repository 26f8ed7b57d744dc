import { loadDeclaration, type Statement } from "../../../projects/index.js";
import { chooseCheckpoint, withData } from "../../checkpoints/plan/index.js";
import { planCopy, saveCopy, withCopy } from "../../copies/plan-copy.js";
import { type PlanRequest, planDeployment } from "../../plan/index.js";
import type { UnattendedRollback } from "../../plan/request.js";
import { findRevision, previousRevision } from "../../rollback/choose-revision.js";
import { leftAlone, rollbackTarget } from "../../rollback/rollback-target.js";
import type { Parts } from "../parts.js";
import { readState } from "../read-state.js";
import { statementOfRevision } from "../statement.js";
import {
  beginRevision,
  check,
  chooseTags,
  declare,
  storeProgram,
  storeTags,
  submitNewServices,
  withPlanWarnings,
} from "../steps.js";
import type { Command, Handler } from "./handler.js";

/** `rollback`, with or without data. */
export const rollbackHandler: Handler<UnattendedRollback> = {
  async plan(command, parts) {
    const { project, given, caller } = command;
    const copy = await planCopy(project, await readTarget(command, parts), caller, parts);
    const { request } = copy;
    const state = await readState(command, parts, copy.record);
    const steps = await withData(planDeployment(request, state), { given, request }, state, {
      ...parts,
      seesAll: caller.project === undefined,
    });
    const program = withCopy(steps, copy, parts);
    const statement = await readStatement(project, request, parts);
    return parts.guard.review({
      request,
      state,
      caller,
      copy,
      program,
      ...(statement && { statement }),
    });
  },

  async accept(reserved, parts) {
    const { state, copy } = reserved;
    const admitted = chooseTags(withPlanWarnings(await check(reserved, parts)), parts);
    if (copy) await saveCopy(state.project, copy, parts);
    await storeProgram(admitted, parts);
    const revision = await beginRevision(admitted, parts);
    await declare(admitted, parts);
    await storeTags(admitted, parts);
    await submitNewServices(admitted, parts);
    return { ...admitted, revision };
  },
};

/** Reads the revision to restore, and gives it the project's present protections. */
async function readTarget(
  { project, given, caller }: Command<UnattendedRollback>,
  parts: Parts,
): Promise<PlanRequest> {
  const state = { project, units: parts.reader.units(project, { isLimited: !!caller.project }) };
  const { tasks = [] } = parts.deployments.failedUp(project)?.record ?? {};
  // The task that updates a pod has the name of its owner, which need not have been selected.
  const attempted = tasks.flatMap(({ service, unit }) => (unit === undefined ? service : []));
  const scope = { ...given, attempted };
  const number = given.data
    ? (await chooseCheckpoint(project, given.revision, parts)).revision
    : given.revision;
  const revision = await (number === undefined
    ? previousRevision(project, (one) => leftAlone(state, one, scope, parts), parts)
    : findRevision(project, number, parts));
  const target = rollbackTarget(state, revision, scope, parts);
  const protectedTarget = given.revertProtection ? target : await parts.guard.keep(project, target);
  return { ...protectedTarget, action: "rollback" };
}

/** Reads what the revision that a request restores has declared. */
async function readStatement(
  project: string,
  request: PlanRequest,
  parts: Parts,
): Promise<Statement | undefined> {
  const { restores, remove = [] } = request.action === "rollback" ? request : {};
  const restored = (await parts.revisions.known(project)).find((one) => one.revision === restores);
  const { declaration } = await loadDeclaration(project, parts);
  return restored && statementOfRevision(project, restored, remove, declaration, parts);
}
