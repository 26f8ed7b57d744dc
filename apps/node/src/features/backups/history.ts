/**
 * A restored cluster has its original's ID and repository, and the original may still run. So each snapshot
 * names the restores that its cluster has gone through. A cluster builds on the backups of the clusters that it
 * descends from, and never on those of its copies.
 */
import type { Snapshot } from "./restic/snapshots.js";
import { wordsOf } from "./restic/verdicts.js";

/** The tags that tell which cluster has made a snapshot. */
export type Maker = Pick<Snapshot, "cluster" | "restores">;

/**
 * Returns the snapshots of a cluster and of those that it descends from. Once a cluster has saved some data,
 * its original's later snapshots of that data are left out. `all` is sorted by time.
 */
export function historyOf<S extends Snapshot>(all: readonly S[], maker: Maker): S[] {
  const generations = new Map<string, number>();
  return all.filter((snapshot) => {
    if (!descendsFrom(maker, snapshot)) return false;
    // A path has another key on each machine.
    const data = snapshot.path ?? snapshot.item;
    const generation = wordsOf(snapshot.restores).length;
    if (generation < (generations.get(data) ?? 0)) return false;
    generations.set(data, generation);
    return true;
  });
}

/** Tells whether a cluster is another one, or was restored from that, directly or not. */
export function descendsFrom(maker: Maker, ancestor: Maker): boolean {
  const restores = wordsOf(maker.restores);
  return (
    maker.cluster === ancestor.cluster &&
    wordsOf(ancestor.restores).every((time, index) => time === restores[index])
  );
}

/**
 * Returns the last state of each cluster that a restore could mean, newest first. An original and its copy both
 * count if they have run side by side. A later restore has settled that choice. `states` is sorted by time.
 */
export function lastStates<S extends Snapshot>(states: readonly S[]): S[] {
  const byMaker = new Map(states.map((state) => [`${state.cluster} ${state.restores}`, state]));
  const [newest, ...others] = [...byMaker.values()].sort((a, b) => b.time - a.time);
  if (newest === undefined) return [];

  const since = restoredAt(newest) ?? 0;
  const rivals = others.filter(({ cluster, time }) => cluster !== newest.cluster || time > since);
  return [newest, ...rivals];
}

/** Returns when a cluster was last restored, in milliseconds since the epoch. */
export function restoredAt({ restores }: Maker): number | undefined {
  const last = wordsOf(restores).at(-1);
  return last === undefined ? undefined : Number(last);
}
