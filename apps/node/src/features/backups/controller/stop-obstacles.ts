import { modelOf } from "../../../state/placement/ties.js";
import { failureCauseOf, isServing, readinessOf } from "../../../state/readiness.js";
import type { StateRecord } from "../../../state/records.js";
import { isBatchOrOneOff, runningJobs } from "../../data/index.js";
import { applicationsOf, mayStop } from "../groups.js";
import { type Item, type Known, listItems } from "../items.js";

/** Something that a backup has to wait for. */
export interface Obstacle {
  /** Follows "waiting for". */
  readonly what: string;
  readonly hint: string;
}

/**
 * Returns a unit that would be harmed if the writers of `items` stopped now, or undefined if there is none.
 * Other operations are no obstacles here, because they have claims.
 */
export function obstacleToStop(known: Known, items: readonly Item[]): Obstacle | undefined {
  return runningJob(known, items) ?? startingPeer(known, items);
}

/**
 * Returns a job of which a freeze would capture half the work, or undefined if there is none. A restored
 * cluster would run that job again, or take it for complete.
 */
export function obstacleToFreeze(known: Known, items: readonly Item[]): Obstacle | undefined {
  const [job] = items.flatMap(({ method, project }) =>
    method === "freeze" && project !== undefined ? runningJobs(known, project) : [],
  );
  return job === undefined ? undefined : { what: `${job} to finish`, hint: "stop that unit" };
}

/**
 * Finds a job or one-off container of the items' project, which may be using the writers over the network.
 * The items' own machine waits for the jobs that write to them.
 */
function runningJob(known: Known, items: readonly Item[]): Obstacle | undefined {
  const stopping = items.filter(mayStop);
  const owners = new Set(stopping.flatMap(({ project }) => project ?? []));
  const writers = new Set(stopping.flatMap((item) => item.writers));
  const job = [...owners]
    .flatMap((project) => runningJobs(known, project))
    .find((unit) => !writers.has(unit));
  if (job === undefined) return undefined;
  return {
    what: `${job} to finish`,
    hint: "choose a backup method that stops nothing",
  };
}

/**
 * Finds another member of the writers' cluster that is still starting, such as one that an earlier
 * backup has stopped. Members are taken to be services of one application with data and the same image.
 */
function startingPeer(known: Known, items: readonly Item[]): Obstacle | undefined {
  const { view, models } = known;
  const imageOf = (unit: string): string | undefined => {
    const model = modelOf(unit, view, models);
    return model && !isBatchOrOneOff(model) ? model.container?.image : undefined;
  };
  const isStarting = (unit: string): boolean =>
    [...(view.states.get(unit)?.values() ?? [])].some(({ value }) => isTryingToStart(value));
  const writers = items.filter(mayStop).flatMap((item) => item.writers);
  const images = new Set(
    writers.filter((unit) => !isStarting(unit)).flatMap((unit) => imageOf(unit) ?? []),
  );
  if (images.size === 0) return undefined;
  const applications = new Set(items.flatMap(applicationsOf));
  const peer = listItems(known)
    .filter((item) => mayStop(item) && applicationsOf(item).some((one) => applications.has(one)))
    .flatMap((item) => item.writers)
    .find((unit) => !writers.includes(unit) && images.has(imageOf(unit) ?? "") && isStarting(unit));
  if (peer === undefined) return undefined;
  return {
    what: `${peer} to start`,
    hint: "choose a backup method that stops nothing",
  };
}

/** A member in a crash loop is missing from its cluster too. One that only waits has not joined yet. */
function isTryingToStart(state: StateRecord): boolean {
  if (state.active === "inactive" || isServing(state)) return false;
  return readinessOf(state) === "starting" || failureCauseOf(state) === "crash-loop";
}
