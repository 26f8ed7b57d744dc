import type { RequestOp } from "@flotilla/kv";
import { announce, type News } from "../../../state/announcements.js";
import type { FeatureContext } from "../../feature.js";
import { displayName } from "../../images/index.js";
import { restoreOf } from "../../projects/index.js";
import { isChange } from "../plan/task-services.js";
import type { DeploymentRecord, TaskRecord } from "../records.js";

/** Returns the writes that announce the end of a deployment. They belong in the transaction of that end. */
export function newsOps(
  context: Pick<FeatureContext, "view" | "keys">,
  project: string,
  ended: DeploymentRecord,
): RequestOp[] {
  const news = newsOf(project, ended);
  return news ? announce(context, news) : [];
}

/** Describes the end of a deployment, if the receivers of alerts should hear of it. */
export function newsOf(project: string, record: DeploymentRecord): News | undefined {
  const { action, phase, author, isUnattended, updates, restores, failure, tasks = [] } = record;
  const where = `project ${project}`;
  // An automatic update that fails is a finding, which says whether it was undone.
  if (isUnattended) {
    if (phase !== "done" || updates === undefined) return undefined;
    return { code: "image-updated", severity: "warning", where, what: describeUpdates(updates) };
  }
  if (action !== "up" && action !== "rollback") return undefined;

  const { withData: hasRestoredData, notRestored } = restoreOf(record);
  const lacking = notRestored ? ` (except ${notRestored.join(", ")})` : "";
  const data = hasRestoredData ? `, with its data${lacking}` : "";
  if (phase === "failed") {
    const subject = restores ? `the rollback to revision ${restores}${data}` : "a deployment";
    const reverted = tasks.flatMap(({ state, service }) => (state === "reverted" ? service : []));
    const outcome = reverted.length > 0 ? `, and was rolled back for ${reverted.join(", ")}` : "";
    const what = `${subject} by ${author} has failed${outcome}: ${failure?.message}`;
    const hint = `flotilla compose -p ${project} history shows its revisions`;
    return { code: "release-failed", severity: "error", where, what, hint };
  }

  const hasChangedService = phase === "done" && tasks.some(isServiceChange);
  if (!restores || !(hasChangedService || hasRestoredData)) return undefined;
  const what = `${author} has rolled it back to revision ${restores}${data}${exceptionsOf(record)}`;
  return { code: "release-undone", severity: "warning", where, what };
}

function isServiceChange(task: TaskRecord): boolean {
  return task.service !== "" && isChange(task);
}

/** Describes the services that a rollback has kept, and the work that it has left undone. */
function exceptionsOf({ undoes, undone = [] }: DeploymentRecord): string {
  const kept = undoes?.keeps.length ? `, except for ${undoes.keeps.join(", ")}` : "";
  return [kept, ...undone.map(({ message }) => message)].join("; ");
}

function describeUpdates(updates: NonNullable<DeploymentRecord["updates"]>): string {
  const changes = updates.map(({ reference, services, from, to }) => {
    const digests = `from ${displayName(from)} to ${displayName(to)}`;
    return `updated ${services.join(", ")} (${displayName(reference)}) ${digests}`;
  });
  return changes.join("; ");
}
