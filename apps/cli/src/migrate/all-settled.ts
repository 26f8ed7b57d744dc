import { someOf } from "./plan/rows.js";
import type { Sides } from "./sides.js";
import { whileReporting } from "./while-reporting.js";

/** Runs `work` for all items at once. It rejects only after all have ended, so that none races with an undo. */
export async function allSettled<T>(
  items: readonly T[],
  work: (item: T) => Promise<unknown>,
): Promise<void> {
  const results = await Promise.allSettled(items.map((item) => work(item)));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

/** Like {@link allSettled}, but each item waits for the end of its predecessors. A cycle is cut. */
export function inOrder<T>(
  items: readonly T[],
  predecessorsOf: (item: T) => readonly T[],
  work: (item: T) => Promise<void>,
): Promise<void> {
  const tasks = new Map<T, Promise<void>>();
  function taskOf(item: T): Promise<void> {
    const known = tasks.get(item);
    if (known) return known;
    tasks.set(item, Promise.resolve());
    const task = Promise.allSettled(predecessorsOf(item).map(taskOf)).then(() => work(item));
    tasks.set(item, task);
    return task;
  }
  return allSettled(items, taskOf);
}

/** Like `Promise.all`, but it rejects only after both have ended. */
export async function bothSettled<A, B>(a: Promise<A>, b: Promise<B>): Promise<[A, B]> {
  await Promise.allSettled([a, b]);
  return [await a, await b];
}

/** Like {@link allSettled}, and names the unfinished projects every few seconds. */
export function forProjects<P extends { readonly name: string }>(
  sides: Pick<Sides, "progress">,
  projects: readonly P[],
  work: (project: P) => Promise<void>,
): Promise<void> {
  const pending = new Set(projects.map(({ name }) => name));
  const tracked = (project: P): Promise<void> =>
    work(project).finally(() => pending.delete(project.name));
  return whileReporting(
    sides,
    () => `Waiting for ${someOf([...pending])}`,
    () => allSettled(projects, tracked),
  );
}
