import type { ProjectInfo } from "@flotilla/client";
import { isActive } from "../actions/deployments.js";
import { call, ifNotFound } from "../api/http.js";
import { projects } from "./cluster.js";
import { forEachProject } from "./image-checks.js";
import { type LastUpdate, lastUpdateOf } from "./last-update.js";
import { type Query, useQuery } from "./use-query.js";

/** Undoing an older update would discard too much. One that has left a failed version stays. */
const SHOWN_MS = 7 * 86_400_000;
/** Each reading takes two requests for each project that has an update to show. */
const PAUSE_MS = 1_000;

/** The last reading of one project. */
interface Reading {
  /** The project's revision when it began. */
  readonly revision: number | undefined;
  readonly update: LastUpdate | undefined;
  /** A deployment was in progress. */
  readonly isActive: boolean;
}

/** The last updates by project: of all projects, or `only` of one. */
export function useLastUpdates(only?: string): Query<ReadonlyMap<string, Reading>> {
  return useQuery(
    async (signal, previous: ReadonlyMap<string, Reading> | undefined) => {
      const wanted = projects.value.filter(({ name }) => only === undefined || name === only);
      const revisions = new Map(wanted.map(({ name, revision }) => [name, revision]));
      const found = new Map<string, Reading>();
      await forEachProject([...revisions.keys()], signal, async (name) => {
        const revision = revisions.get(name);
        const known = previous?.get(name);
        // An update's verdicts and its checkpoint can change without a new revision.
        const isFresh = known && known.revision === revision && !known.isActive && !known.update;
        found.set(name, isFresh ? known : await read(name, revision, signal));
      });
      return found;
    },
    { key: only ?? "", pauseMs: PAUSE_MS },
  );
}

async function read(
  project: string,
  revision: ProjectInfo["revision"],
  signal: AbortSignal,
): Promise<Reading> {
  const input = { parameters: { name: project }, signal };
  const query = { brief: true, versions: true };
  const deployments =
    (await call("GET /flotilla/v1/deployments/:name", input).catch(ifNotFound)) ?? [];
  const listed =
    (await call("GET /flotilla/v1/projects/:name/revisions", { ...input, query }).catch(
      ifNotFound,
    )) ?? [];

  // A deployment that has begun between the two requests would look as if it had succeeded.
  const newest = Math.max(revision ?? 0, ...deployments.map((one) => one.revision ?? 0));
  const revisions = listed.filter((one) => one.revision <= newest);
  const update = lastUpdateOf({ project, revisions, deployments });
  return {
    revision,
    isActive: deployments.some(isActive),
    update: update && isShown(update) ? update : undefined,
  };
}

function isShown({ at, state, isDeployed }: LastUpdate): boolean {
  const isBroken = isDeployed && ["failed", "crashed", "rollback-failed"].includes(state);
  return isBroken || Date.now() - at < SHOWN_MS;
}
