import { isDeepStrictEqual } from "node:util";
import type { DeploymentInfo, ProjectRevision, RevisionService } from "@flotilla/client";
import { refuseOlderDaemon } from "../../cluster/older-daemon.js";
import { printable } from "../../output/printable.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { shortDigest } from "../../output/short-digest.js";
import { bytes, shortTime } from "../../output/times.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";

const COLUMNS: Columns<ProjectRevision> = {
  revision: ({ revision }) => `${revision}`,
  time: ({ at }) => shortTime(at),
  author: ({ author }) => printable(author ?? ""),
  action: ({ cause, restores, outcome, unconfirmed, withData }) => {
    const action = `${restores ? `${cause} to ${restores}` : cause}${withData ? " with data" : ""}`;
    const mark = outcome ?? (unconfirmed && `${unconfirmed.join(", ")} unconfirmed`);
    return printable(mark ? `${action} (${mark})` : action);
  },
  checkpoint: ({ checkpoint }) =>
    checkpoint
      ? `${bytes(checkpoint.sizeBytes)} at ${shortTime(checkpoint.at)}${checkpoint.problem ? " (cannot be restored)" : ""}`
      : "",
  services: ({ services, changed }, full) => {
    const shown = services.filter(({ service }) => full || changed.includes(service));
    const removed = changed.filter((name) => !services.some(({ service }) => service === name));
    const texts = [...shown.map(serviceText), ...removed.map((name) => `${name} removed`)];
    return printable(texts.join(", "));
  },
};

/** `flotilla compose history`. A row has the services that changed, or all with `-o wide`. */
export async function history(invocation: Invocation): Promise<void> {
  const { api, output } = invocation.context;
  const project = await projectNameOf(invocation);
  const revisions = await api.projects.revisions(project).catch(refuseOlderDaemon);
  const hasCheckpoints = revisions.some(({ checkpoint }) => checkpoint);
  const shown = Object.keys(COLUMNS).filter((name) => name !== "checkpoint" || hasCheckpoints);
  await output.show(revisions, (all) => rowsText(all, COLUMNS, shown, output));
  for (const { revision, checkpoint: { problem } = {} } of revisions) {
    if (problem) invocation.context.warn(printable(`warning: checkpoint ${revision}: ${problem}`));
  }

  // A manager of an early release has no deployments.
  const deployments = await api.deployments.list(project).catch(() => []);
  for (const line of refusalLines(revisions, deployments)) invocation.context.warn(printable(line));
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

function serviceText({ service, image, digest, replicas = 1 }: RevisionService): string {
  const count = replicas === 1 ? "" : ` x${replicas}`;
  return `${service}=${image}${digest ? ` (${shortDigest(digest)})` : ""}${count}`;
}
