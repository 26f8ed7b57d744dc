import type { DeploymentInfo } from "@flotilla/client";
import { undoOf } from "@flotilla/internal/compose";
import { isActive } from "../../actions/deployments.js";
import { call, ifNotFound } from "../../api/http.js";
import { projects } from "../../state/cluster.js";
import { forEachProject } from "../../state/image-checks.js";
import { type Query, useQuery } from "../../state/use-query.js";

/** An update, with the outcome of the rollback that has followed it. */
export interface ListedUpdate extends DeploymentInfo {
  readonly rollback?: DeploymentInfo["phase"];
}

/** A project's last update, if no other change than its undoing has followed it. */
interface LastUpdate {
  /** The project's revision when it was read. */
  readonly revision: number | undefined;
  readonly update: ListedUpdate | undefined;
  /** A deployment was in progress. */
  readonly isActive: boolean;
}

/** The last updates by project. It reads a project again only if that may have changed. */
export function useLastUpdates(): Query<ReadonlyMap<string, LastUpdate>> {
  return useQuery(async (signal, previous: ReadonlyMap<string, LastUpdate> | undefined) => {
    const revisions = new Map(projects.value.map(({ name, revision }) => [name, revision]));
    const found = new Map<string, LastUpdate>();
    await forEachProject([...revisions.keys()], signal, async (name) => {
      const revision = revisions.get(name);
      const known = previous?.get(name);
      const isFresh = known !== undefined && known.revision === revision && !known.isActive;
      found.set(name, isFresh ? known : await readLastUpdate(name, revision, signal));
    });
    return found;
  });
}

async function readLastUpdate(
  name: string,
  revision: number | undefined,
  signal: AbortSignal,
): Promise<LastUpdate> {
  const input = { parameters: { name }, signal };
  const all = (await call("GET /flotilla/v1/deployments/:name", input).catch(ifNotFound)) ?? [];
  return { revision, isActive: all.some(isActive), update: lastUpdateOf(all, revision ?? 0) };
}

/** Undoing an earlier update would also undo everything since, so only the last change counts. */
function lastUpdateOf(all: readonly DeploymentInfo[], revision: number): ListedUpdate | undefined {
  // A failed checkpoint or restore changes nothing.
  const changes = all.filter((each) => each.revision !== undefined && each.data !== "failed");
  const update = changes.findLast(({ action }) => action !== "rollback");
  const last = changes.at(-1);
  if (update?.updates === undefined || revision > (last?.revision ?? 0)) return undefined;
  if (last === undefined || last === update) return update;

  const isUndo = last.restores === undoOf(update)?.revision && !isActive(last);
  return isUndo ? { ...update, rollback: last.phase } : undefined;
}
