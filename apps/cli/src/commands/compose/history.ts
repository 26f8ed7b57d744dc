import { isDeepStrictEqual } from "node:util";
import type { DeploymentInfo, ProjectRevision, RevisionService } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { imageVersionName } from "@flotilla/internal/compose";
import { printable } from "../../output/printable.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { shortDigest } from "../../output/short-digest.js";
import { bytes, shortTime } from "../../output/times.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";

/** A revision, with those of its changed services that have lost their container. */
interface Row extends ProjectRevision {
  readonly removed: readonly string[];
  /** The services of all revisions, from whose images its own must differ by their names. */
  readonly all: readonly RevisionService[];
}

const COMMIT_LENGTH = 8;

const COLUMNS: Columns<Row> = {
  revision: ({ revision }) => `${revision}`,
  time: ({ at }) => shortTime(at),
  author: ({ author }) => (author === "the unix socket" ? "local admin" : printable(author ?? "")),
  action: ({ cause, restores, withData, notRestored, ...verdicts }) => {
    const data = notRestored ? " with some of the data" : " with data";
    const action = `${restores ? `${cause} to ${restores}` : cause}${withData ? data : ""}`;
    const mark = markOf(verdicts);
    return printable(mark ? `${action} (${mark})` : action);
  },
  commit: ({ provenance: { commit = "", isDirty } = {} }, full) =>
    printable(`${full ? commit : commit.slice(0, COMMIT_LENGTH)}${isDirty ? "-dirty" : ""}`),
  checkpoint: ({ checkpoint }) =>
    checkpoint
      ? `${bytes(checkpoint.sizeBytes)} at ${shortTime(checkpoint.at)}${checkpoint.problem ? " (cannot be restored)" : ""}`
      : "",
  services: ({ services, changed, removed, all }, full) => {
    const shown = services.filter(({ service }) => full || changed.includes(service));
    const others = changed
      .filter((name) => !services.some(({ service }) => service === name))
      .map((name) => (removed.includes(name) ? `${name} removed` : name));
    const texts = [...shown.map((service) => serviceText(service, all)), ...others];
    return printable(texts.join(", "));
  },
  message: ({ provenance }) => printable(provenance?.message ?? ""),
};

/** `flotilla compose history`. A row has the services that changed, or all with `-o wide`. */
export async function history(invocation: Invocation): Promise<void> {
  const { api, output } = invocation.context;
  const project = await projectNameOf(invocation);
  const revisions = await api.projects.revisions(project, { versions: true });
  const isUsed: Record<string, boolean> = {
    commit: revisions.some(({ provenance }) => provenance?.commit),
    checkpoint: revisions.some(({ checkpoint }) => checkpoint),
    message: revisions.some(({ provenance }) => provenance?.message),
  };
  const shown = Object.keys(COLUMNS).filter((name) => isUsed[name] ?? true);
  const all = revisions.flatMap(({ services }) => services);
  const rows = revisions.map((one, at) => ({
    ...one,
    all,
    removed: removedBy(one, revisions[at - 1]),
  }));
  await output.show(revisions, () => rowsText(rows, COLUMNS, shown, output));
  for (const { revision, checkpoint: { problem } = {} } of revisions) {
    if (problem)
      invocation.context.warn(harmless(printable(`warning: checkpoint ${revision}: ${problem}`)));
  }

  const deployments = await api.deployments.list(project);
  for (const line of refusalLines(revisions, deployments))
    invocation.context.warn(harmless(printable(line)));
}

/** Names a failed deployment's outcome and what it left out, or else the services whose version is not good. */
function markOf({
  outcome,
  reverted = [],
  bad = [],
  unconfirmed = [],
}: Pick<ProjectRevision, "outcome" | "reverted" | "bad" | "unconfirmed">): string {
  if (outcome !== undefined && reverted.length === 0) return outcome;
  if (outcome !== undefined) return `${outcome}; ${reverted.join(", ")} not deployed`;
  const unseen = unconfirmed.filter((service) => !bad.includes(service));
  const marks = [];
  if (bad.length > 0) marks.push(`${bad.join(", ")} bad`);
  if (unseen.length > 0) marks.push(`${unseen.join(", ")} unconfirmed`);
  return marks.join("; ");
}

/** A revision lists only containers, so a folder's timer or process may be absent without being removed. */
function removedBy({ services }: ProjectRevision, previous: ProjectRevision | undefined): string[] {
  const before = previous?.services.map(({ service }) => service) ?? [];
  return before.filter((name) => !services.some(({ service }) => service === name));
}

/** Describes the refusals of the revisions, and of the recent deployments that have left none, as a restart. */
function refusalLines(
  revisions: readonly ProjectRevision[],
  deployments: readonly DeploymentInfo[],
): string[] {
  const recorded = revisions.filter(({ refusals }) => refusals !== undefined);
  const hasRevision = ({ revision, refusals }: DeploymentInfo): boolean =>
    recorded.some((one) => one.revision === revision && isDeepStrictEqual(one.refusals, refusals));
  const others = deployments.filter((deployment) => !hasRevision(deployment));

  const changes = [
    ...recorded.map((one) => ({ ...one, name: `revision ${one.revision}` })),
    ...others.map((one) => ({ ...one, name: `${one.action} at ${shortTime(one.at)}` })),
  ];
  return changes
    .sort((a, b) => a.at - b.at)
    .flatMap(({ name, refusals = [] }) =>
      refusals.flatMap(({ message, hint }) => [`warning: ${name}: ${message}`, `  hint: ${hint}`]),
    );
}

function serviceText(own: RevisionService, all: readonly RevisionService[]): string {
  const { service, image, digest, replicas = 1 } = own;
  const version = imageVersionName(own, all, shortTime) ?? (digest && shortDigest(digest));
  const count = replicas === 1 ? "" : ` x${replicas}`;
  return `${service}=${image}${version ? ` (${version})` : ""}${count}`;
}
