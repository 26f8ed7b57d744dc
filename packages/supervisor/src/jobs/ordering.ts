import type { DependencyGraph } from "./graph.js";
import { goesFirst, type JobType } from "./job-type.js";

/** The fields of a job that determine its order. */
export interface OrderedJob {
  readonly unit: string;
  readonly type: JobType;
}

/** The state that a successor engine needs to resume a job. */
export interface KeptJob extends OrderedJob {
  readonly insists?: boolean;
  readonly isSkipped?: boolean;
}

/** True if `job` must wait for `other` to finish (After= and Before= of systemd.unit(5)). */
export function mustWait(job: OrderedJob, other: OrderedJob, graph: DependencyGraph): boolean {
  if (graph.get(job.unit, "after").has(other.unit)) {
    return goesFirst(other.type, job.type) === "earlier";
  }
  if (graph.get(job.unit, "before").has(other.unit)) {
    return goesFirst(job.type, other.type) === "later";
  }
  return false;
}

/** The units that `unit` is ordered against, in either direction. */
export function* orderedAgainst(unit: string, graph: DependencyGraph): Generator<string> {
  yield* graph.get(unit, "after");
  yield* graph.get(unit, "before");
}

/**
 * Returns a cycle of jobs that wait for each other, or undefined if there is none. `queued` returns
 * the existing job of a unit that has none in `jobs`.
 */
export function findOrderingCycle<J extends OrderedJob>(
  jobs: readonly J[],
  graph: DependencyGraph,
  queued: (unit: string) => J | undefined = () => undefined,
): J[] | undefined {
  const byUnit = new Map<string, J | undefined>(jobs.map((job) => [job.unit, job]));
  const jobOf = (unit: string): J | undefined => {
    if (!byUnit.has(unit)) byUnit.set(unit, queued(unit));
    return byUnit.get(unit);
  };
  const done = new Set<J>();
  for (const start of jobs) {
    const cycle = walk(start, jobOf, graph, done);
    if (cycle) return cycle;
  }
  return undefined;
}

/** Searches depth first with an explicit stack, so long chains cannot overflow the call stack. */
function walk<J extends OrderedJob>(
  start: J,
  jobOf: (unit: string) => J | undefined,
  graph: DependencyGraph,
  done: Set<J>,
): J[] | undefined {
  if (done.has(start)) return undefined;
  const path: { job: J; next: Iterator<J> }[] = [{ job: start, next: waits(start, jobOf, graph) }];
  const onPath = new Set([start]);
  for (let top = path.at(-1); top; top = path.at(-1)) {
    const { value, done: exhausted } = top.next.next();
    if (exhausted) {
      done.add(top.job);
      onPath.delete(top.job);
      path.pop();
    } else if (onPath.has(value)) {
      return path.slice(path.findIndex(({ job }) => job === value)).map(({ job }) => job);
    } else if (!done.has(value)) {
      onPath.add(value);
      path.push({ job: value, next: waits(value, jobOf, graph) });
    }
  }
  return undefined;
}

function* waits<J extends OrderedJob>(
  job: J,
  jobOf: (unit: string) => J | undefined,
  graph: DependencyGraph,
): Generator<J> {
  for (const unit of orderedAgainst(job.unit, graph)) {
    const other = jobOf(unit);
    if (other && mustWait(job, other, graph)) yield other;
  }
}
