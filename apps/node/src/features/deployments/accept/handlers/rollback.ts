import {
  type Declaration,
  deployedGroups,
  loadDeclaration,
  type StoredRevision,
} from "../../../projects/index.js";
import { chooseCheckpoint, withData, withShorterRetention } from "../../checkpoints/plan/index.js";
import { planCopy, saveCopy, withCopy } from "../../copies/plan-copy.js";
import {
  type AdaptedRevision,
  reviewRestoredPaths,
  withPathsInPlace,
} from "../../paths/rollback.js";
import { planDeployment } from "../../plan/index.js";
import type { Target } from "../../plan/plan-up.js";
import type { UnattendedRollback } from "../../plan/request.js";
import { servicesOfTasks } from "../../plan/task-services.js";
import { keepDataProtection } from "../../protection/keep-data-protection.js";
import type { DeploymentRecord } from "../../records.js";
import { defaultRevision, findRevision } from "../../rollback/choose-revision.js";
import { leftAlone, rollbackTarget } from "../../rollback/rollback-target.js";
import type { Parts } from "../parts.js";
import { check, chooseTags, storeProgram, withPlanWarnings } from "../prepare.js";
import { refuseOtherKind } from "../project-kind.js";
import { readState } from "../read-state.js";
import { statementOfRevision } from "../statement.js";
import type { Command, Handler } from "./handler.js";

/** `rollback`, with or without data. */
export const rollbackHandler: Handler<UnattendedRollback> = {
  async plan(command, parts) {
    const { project, given, caller } = command;
    const { declaration } = await loadDeclaration(project, parts);
    const { revision, target } = await readTarget(command, declaration, parts);
    refuseOtherKind(project, target, parts);
    const copy = await planCopy(project, { ...target, action: "rollback" }, caller, parts);
    const { request } = copy;
    const state = await readState(command, parts, copy.record);
    const servicesOnly = planDeployment(request, state);
    const steps = await withData(servicesOnly, { given, request }, state, {
      ...parts,
      seesAll: caller.project === undefined,
    });
    const reviewed = await reviewRestoredPaths(
      project,
      withCopy(steps, copy, parts),
      revision,
      parts,
    );

    const { remove = [] } = request.action === "rollback" ? request : {};
    const statement = statementOfRevision(project, revision, remove, declaration, parts);
    const policy = {
      project,
      before: declaration.applied.checkpoints,
      after: statement.checkpoints,
    };
    const program = await withShorterRetention(reviewed, policy, parts);
    return parts.guard.review({ request, state, caller, copy, program, statement });
  },

  async prepare(reserved, parts) {
    const { state, copy } = reserved;
    const checked = await check(reserved, parts);
    const admitted = chooseTags(withPlanWarnings(checked), parts);
    if (copy) await saveCopy(state.project, copy, parts);
    await storeProgram(admitted, parts);
    return admitted;
  },
};

/** Chooses the revision to restore, and reads it as the `up` that would deploy it. */
async function readTarget(
  { project, given, caller }: Command<UnattendedRollback>,
  declaration: Declaration,
  parts: Parts,
): Promise<{ readonly revision: AdaptedRevision; readonly target: Target }> {
  const units = parts.reader.units(project, { isLimited: caller.project !== undefined });
  const state = { project, units };
  const lastChange = parts.deployments.lastChange(project)?.record;
  const scope = { ...given, attempted: attemptedServices(lastChange, given) };

  const { revision: number } = given.data
    ? await chooseCheckpoint(project, given.revision, parts)
    : given;
  const leftAloneBy = (candidate: StoredRevision): string[] =>
    leftAlone(state, candidate, scope, parts);
  const stored =
    number === undefined
      ? defaultRevision(project, {
          revisions: await parts.revisions.known(project),
          lastChange,
          deployed: deployedGroups(project, parts),
          leftAlone: leftAloneBy,
        })
      : await findRevision(project, number, parts);

  // By default, the data and the routes keep their present protection.
  const kept = given.revertProtection
    ? { revision: stored, notes: [] }
    : await keepDataProtection(project, stored, declaration, parts);
  const revision = withPathsInPlace(project, kept.revision, declaration, parts);
  const target = rollbackTarget(state, revision, scope, parts);
  if (given.revertProtection) return { revision, target };

  const warnings = [...(target.warnings ?? []), ...kept.notes];
  return { revision, target: await parts.guard.keep(project, { ...target, warnings }) };
}

/** Returns the services of the failed deployment that a rollback undoes. */
function attemptedServices(
  lastChange: DeploymentRecord | undefined,
  { keeps = [] }: UnattendedRollback,
): string[] {
  const { phase, tasks = [] } = lastChange ?? {};
  if (phase === "done") return [];
  return servicesOfTasks(tasks).filter((service) => !keeps.includes(service));
}
