/** Reads a project's records, and brings them up to date in memory. */
import type { DeploymentInfo } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";
import type { Compare } from "@flotilla/kv";
import type { FeatureContext } from "../../feature.js";
import { machinesOf } from "../declaration/machines.js";
import { declarationIn, storedDeclaration } from "../declaration/read.js";
import type { DeclarationRecord } from "../declaration/records.js";
import { withMachines } from "../declaration/transitions.js";
import { withOldRecords, withUnrecordedUnits } from "../import/import-project.js";
import { newProject } from "../records.js";
import { storedVerdicts } from "../verdicts/store.js";
import { withEnded, withLateReverts } from "./conclusion.js";
import { deployedGroups, type StateSource } from "./deployed-state.js";
import { type EndingOf, type History, isOpen } from "./history.js";
import type { Ending } from "./records.js";
import { type RestoreProgress, restoreOf } from "./restore.js";
import { readRevisions } from "./revision-store.js";

/** A project's records as they are stored, and as they should be. */
export interface HistoryReading {
  readonly stored: History;
  readonly current: History;
  /** A deployment was accepted and is active, so `current` has only its progress so far. */
  readonly isDeploying: boolean;
  /** Absent if the project has no readable declaration. */
  readonly declarationRecord: DeclarationRecord | undefined;
  /** These hold for as long as the records are unchanged. */
  readonly compare: readonly Compare[];
}

/** The progress of one of a project's deployments. */
export interface DeploymentProgress {
  readonly id: string;
  readonly record: Pick<DeploymentInfo, "phase" | "revision"> & RestoreProgress;
}

/** The facts about a project that other features have. */
export interface HistoryFacts {
  readonly checkpoints: ReadonlySet<number>;
  /** Oldest first. */
  readonly progress: readonly DeploymentProgress[];
  /** A deployment that is about to end, although its record does not say so yet. */
  readonly ends?: { readonly id: string; readonly ending: Ending } | undefined;
}

/** Reads a project's history. One that does not exist has an empty one. */
export async function readHistory(
  project: string,
  { checkpoints, progress, ends }: HistoryFacts,
  source: StateSource & Pick<FeatureContext, "store" | "keys">,
): Promise<HistoryReading> {
  // Take everything from the view first. The store can only be ahead of it.
  const { view, ownership } = source;
  const record = ownership.project(project) ?? newProject(0);
  const declarationRecord = storedDeclaration(project, source);
  const deployed = deployedGroups(project, source);
  const reverted = deployed
    .filter(({ name }) => isOneOf(view.rollouts.get(name)?.value.phase, ["reverting", "reverted"]))
    .map(({ name }) => name);
  const verdicts = storedVerdicts(project, view);
  const compare = (["project", "declaration", "verdicts"] as const).map(
    (kind) => view.lookup(kind, project).unchanged,
  );
  const deployments = deploymentsOf(progress);
  if (ends) deployments.endings.set(ends.id, ends.ending);
  const endingOf: EndingOf = (id) =>
    deployments.endings.has(id) ? deployments.endings.get(id) : { outcome: "cancelled" };

  const running = declarationRecord?.running;
  const listing = await readRevisions(project, running?.asOf ?? Infinity, source);
  const isAccepted = (number: number): boolean => number <= (record.revision ?? 0);
  const stored: History = {
    project,
    record,
    declaration: declarationIn(declarationRecord),
    running,
    revisions: listing.readable.filter(({ revision }) => isAccepted(revision)),
    unreadable: listing.unreadable.filter(isAccepted),
    verdicts,
    deployed,
    reverted: new Set(reverted),
    checkpoints,
    hasVolume: (name) => view.records.volume.has(name),
  };

  const imported = withOldRecords(stored, declarationRecord, endingOf);
  const newest = imported.revisions.at(-1);
  const ended =
    newest && isOpen(newest)
      ? withEnded(imported, endingOf(newest.requested.deployment ?? ""))
      : withUnrecordedUnits(withLateReverts(imported), (revision) =>
          endingOf(deployments.byRevision.get(revision) ?? ""),
        );
  const declaration = withMachines(ended.declaration, machinesOf(project, view));
  const { isDeploying } = deployments;
  return { stored, current: { ...ended, declaration }, isDeploying, declarationRecord, compare };
}

/** Returns the ends of a project's deployments by their IDs, and their IDs by their revisions. */
function deploymentsOf(progress: readonly DeploymentProgress[]): {
  endings: Map<string, Ending | undefined>;
  byRevision: Map<number, string>;
  isDeploying: boolean;
} {
  const endings = new Map<string, Ending | undefined>();
  const byRevision = new Map<number, string>();
  for (const { id, record: value } of progress) {
    const { phase, revision } = value;
    const outcome = phase === "failed" || phase === "cancelled" ? { outcome: phase } : {};
    endings.set(id, isActiveDeployment(value) ? undefined : { ...outcome, ...restoreOf(value) });
    if (revision !== undefined) byRevision.set(revision, id);
  }
  const isDeploying = progress.some(({ record }) => record.tasks && isActiveDeployment(record));
  return { endings, byRevision, isDeploying };
}
