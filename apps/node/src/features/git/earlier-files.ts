import type { FeatureContext } from "../feature.js";
import { declarationOf, type Projects, sourceInfoOf } from "../projects/index.js";
import type { Job } from "./program/protocol.js";
import type { FollowRecord } from "./records.js";
import { AUTHOR } from "./state.js";
import type { Vault } from "./vault.js";

/** The parts of the daemon that {@link readEarlier} uses. */
export interface EarlierParts
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership" | "revisions" | "sources"> {
  readonly vault: Vault;
}

/** The part of a job that describes the project's past, and the ID of the source that it is from. */
export type Earlier = Pick<Job, "earlier" | "isSource" | "isTakeover"> & {
  readonly source: string | undefined;
};

/** Returns the files that a commit is completed with: those that are kept, unless a user has deployed others since. */
export async function readEarlier(
  project: string,
  { isUrlLimited }: FollowRecord,
  parts: EarlierParts,
): Promise<Earlier> {
  const { vault, revisions, sources } = parts;
  const kept = await vault.read(project, "files");
  const { source, services } = declarationOf(project, parts).applied;
  if (kept !== undefined) {
    const history = source?.id === kept.source ? undefined : await revisions.history(project);
    const first = history?.revisions.find(({ spec }) => spec?.source?.id === source?.id);
    if (source === undefined || first === undefined || first.author === AUTHOR) {
      return { earlier: kept, source: kept.source, isSource: false, isTakeover: false };
    }
  }

  // Only an admin may read a source, and whoever chooses the repository could publish its files.
  const files = source && !isUrlLimited ? await sources.read(project, source.id) : [];
  const origin = source ? sourceInfoOf(source) : folderOrigin(project, parts);
  return {
    earlier: { origin, files: files ?? [] },
    source: source?.id,
    isSource: true,
    isTakeover: kept === undefined && services.length > 0,
  };
}

/** A folder has no source. Its units name the directory from which it was first deployed. */
function folderOrigin(
  project: string,
  { view, models }: EarlierParts,
): { directory: string } | undefined {
  for (const [unit, { value }] of view.units) {
    const origin =
      models.get(unit, value).folder === project && /^Origin=(.+)$/m.exec(value.content);
    if (origin) return { directory: decodeURI(origin[1]!) };
  }
  return undefined;
}
