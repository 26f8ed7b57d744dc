// Promise 3, for timers: a job runs once for each elapse. It goes by the calendar, not by the product's records.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import type { Task } from "../edges/runtime.js";
import type { Scenario } from "../scenario.js";
import type { World } from "../world.js";

export const EVERY_TWO_MINUTES = "*:0/2";
const PERIODS_MS = { "@hourly": 3_600_000, [EVERY_TWO_MINUTES]: 120_000 };
/** A run that was repeated after a failure, and an elapse that came late, may follow each other. */
const OWED_MAX = 2;
/** If a new leader's clock is further ahead than this, it may cut a period too short for a run. */
const JUMP_MS_MAX = 30_000;

/** The cluster's date is that of its leader. It does not go back, or an elapse would come twice. */
function calendarOf(world: World): () => number {
  const { cluster } = world;
  let date = cluster.machines[0].wall;
  return () => {
    date = Math.max(date, cluster.leader?.wall ?? date);
    return date;
  };
}

class Job {
  /** The runs that may still complete. */
  #owed = 0;
  #period: number;
  readonly #periodMs: number;
  /** When its last run has finished, or was interrupted by a power cut. */
  endedAt = 0;

  constructor(periodMs: number, since: number) {
    this.#periodMs = periodMs;
    this.#period = Math.floor(since / periodMs);
  }

  /** Adds to the runs that may complete, and returns their number. */
  owed(now: number, change = 0): number {
    const period = Math.floor(now / this.#periodMs);
    this.#owed = Math.max(0, Math.min(OWED_MAX, this.#owed + period - this.#period) + change);
    this.#period = period;
    return this.#owed;
  }
}

export function watchTimers(
  world: World,
  { projects, units = {}, keepsSchedules }: Scenario,
): void {
  const { clock, applications } = world;
  const jobs = new Map<string, Job>();
  const date = calendarOf(world);
  for (const [project, { services }] of Object.entries(projects)) {
    for (const [service, { schedule }] of Object.entries(services)) {
      if (schedule) jobs.set(`${project} ${service}`, new Job(PERIODS_MS[schedule], date()));
    }
  }
  for (const name of Object.keys(units).filter((one) => one.endsWith(".timer"))) {
    jobs.set(name.replace(/timer$/, "service"), new Job(PERIODS_MS[EVERY_TWO_MINUTES], date()));
  }

  function follow(name: string, task: Task): void {
    const job = jobs.get(name);
    if (job === undefined) return;
    if (job.owed(date()) === 0) {
      world.report("3/a scheduled job ran without an elapse", `${name} on ${task.host.name}`);
    }
    let wasStopped = false;
    task.on("SIGTERM", () => {
      wasStopped = true;
      task.after(100, () => task.end(143));
    });
    task.once("end", () => {
      if (wasStopped || task.signal !== undefined) return;
      job.owed(date(), -1);
      job.endedAt = clock.wall;
    });
  }

  world.on("program", (task: Task) => follow(task.sandbox.id, task));
  applications.on("start", ({ project, service, role, task }: Container) => {
    if (role === "job") follow(`${project} ${service}`, task);
  });
  // A leader may have seen an elapse just before it stops.
  world.on("fault", date);
  world.on("begin", ({ verb, project, argv }: Command) => {
    for (const [name, job] of jobs) {
      const [owner, service] = name.split(" ");
      const namesJob = (word: string) => word === service || word === `${owner}-${service}-1`;
      const asksForRun = verb === "compose restart" || argv.some(namesJob);
      if (owner === project && asksForRun) job.owed(date(), 1);
    }
  });
  if (keepsSchedules) void watchElapses(world, jobs, date);
}

/** Each period must see the end of a run. The first is left for setting the timers up. */
async function watchElapses(
  world: World,
  jobs: ReadonlyMap<string, Job>,
  date: () => number,
): Promise<void> {
  const { clock } = world;
  const periodMs = PERIODS_MS[EVERY_TWO_MINUTES];
  const period = () => Math.floor(date() / periodMs);

  async function awaitElapse(): Promise<void> {
    const current = period();
    while (period() === current) await clock.sleep(500);
  }

  await awaitElapse();
  for (;;) {
    const elapsedAt = clock.wall;
    await awaitElapse();
    if (clock.wall - elapsedAt < periodMs - JUMP_MS_MAX) continue;
    for (const [name, { endedAt }] of jobs) {
      if (endedAt < elapsedAt) world.report("3/an elapse had no run", name);
    }
  }
}
