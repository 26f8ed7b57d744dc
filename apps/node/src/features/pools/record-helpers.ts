import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { currentVersion, referenceOf } from "../secrets/index.js";

/** A pool's settings. */
export type Pool = Records["pool"];
/** The leader's facts about a pool. */
export type PoolStatus = Records["poolStatus"];
/** A failure and its backoff. */
export type Problem = NonNullable<PoolStatus["callProblem"]>;
/** One request for a server, and the machine that results from it. */
export type PoolMachine = Records["poolMachine"];

/** Returns the labels of a pool's machines. */
export function labelsOf(name: string, pool: Pick<Pool, "metadata">): Record<string, string> {
  return { ...pool.metadata, pool: name };
}

/** Returns a text that changes with a pool's settings and credentials. */
export function configurationOf(pool: Pool, view: ClusterView): string {
  const version = pool.secret && currentVersion(view, referenceOf("secret", pool.secret));
  return `${pool.generation}/${version ?? ""}`;
}

/** Returns the problems that delay a pool. */
export function problemsOf(name: string, view: ClusterView): Problem[] {
  const status = view.records.poolStatus.get(name)?.value;
  return [status?.callProblem, status?.createProblem].filter((each) => each !== undefined);
}

/** Whether the machine was requested and is not up yet. */
export function isPending({ state }: PoolMachine): boolean {
  return state === "creating" || state === "joining";
}

/** Returns a pool's machines by name, oldest first. */
export function machinesOfPool(pool: string, view: ClusterView): [string, PoolMachine][] {
  return [...view.records.poolMachine]
    .filter(([, { value }]) => value.pool === pool)
    .sort(([, a], [, b]) => a.createRevision - b.createRevision)
    .map(([name, { value }]) => [name, value]);
}

const DECISIVE = [
  "pool",
  "poolStatus",
  "poolMachine",
  "member",
  "machine",
  "sticky",
  "volume",
  "volumeName",
  "volumeCopy",
  "volumeMove",
  "volumeSnapshots",
  "volumeLease",
  "writtenUpload",
] as const;

/** Returns a record that cannot be read and without which a pool might delete the wrong server. */
export function unreadableForPools(view: ClusterView): string | undefined {
  return view.unreadableRecords(...DECISIVE)[0]?.key;
}
