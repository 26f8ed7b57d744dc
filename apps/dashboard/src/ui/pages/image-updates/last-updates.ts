import type { DeploymentInfo } from "@flotilla/client";
import { call, ifNotFound } from "../../api/http.js";
import { projects } from "../../state/cluster.js";
import { forEachProject } from "../../state/image-checks.js";
import { type Query, useQuery } from "../../state/use-query.js";

/** A project's last update, if no other change has followed it. */
interface LastUpdate {
  /** The project's revision when it was read. */
  readonly revision: number | undefined;
  readonly update: DeploymentInfo | undefined;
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
  const isActive = all.some(({ phase }) => phase === "preparing" || phase === "running");

  // Undoing an earlier update would also undo everything since. A failed checkpoint changes nothing.
  const last = all.findLast((each) => each.revision !== undefined && each.data !== "failed");
  const isCurrent = last?.updates !== undefined && (revision ?? 0) <= (last.revision ?? 0);
  return { revision, isActive, update: isCurrent ? last : undefined };
}
