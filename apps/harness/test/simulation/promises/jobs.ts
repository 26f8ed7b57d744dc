// Promise 3, for jobs and one-off commands: each request runs one at most once. timers.ts has scheduled jobs.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import { servicesOf } from "../project.js";
import type { World } from "../world.js";

/** The commands that may run a job. */
const RUNS_JOBS =
  /^(compose (up|start|restart|rollback|update|run)|docker (start|restart)|backup restore|start|restart|scale)$/;
/** A job that has not started after the cluster has rested for this long was not asked for. */
const START_MS = 20_000;
const TERMINATED = 143;
/** A machine needs a moment to record the end of a run. */
const RECORDING_MS = 100;

function nameOf({ project, service, role, task, version, setting }: Container): string {
  return role === "task" ? `task ${task.env.TASK}` : `${project} ${service} ${version}.${setting}`;
}

function asksFor(command: Command, { project, role, task }: Container): boolean {
  if (role === "job") return RUNS_JOBS.test(command.verb) && command.concerns(project);
  const unit = task.sandbox.id.replace(/\.service$/, "");
  return command.has(`TASK=${task.env.TASK}`) || command.argv.some((word) => word.includes(unit));
}

/**
 * Tells whether the files mark a container as a job. Compose has no key for that, so a service that
 * nothing waits for is taken for a server until it has exited.
 */
function isDeclaredJob(world: World, { project, service, role }: Container): boolean {
  if (role === "task") return true;
  const isAwaitedIn = ({ files }: Command) =>
    files.services[service].restart === undefined &&
    servicesOf(files).some(([, one]) => one.dependsOn?.[service] === "completed_successfully");
  const own = world.commands.filter(
    (one) => one.project === project && one.files?.services[service],
  );
  return own.length > 0 && own.every(isAwaitedIn);
}

export function watchJobs(world: World): void {
  const { applications, clock } = world;
  /** The last run of each job that has finished, with the date of its end. */
  const finished = new Map<string, { container: Container; at: number }>();
  /** The commands that may still cause runs, and the automatic updates, with the jobs that they have had. */
  const requests = new Map<Command | string, Set<string>>();
  const causes = new Map<Container, Command | string>();

  const isWatched = ({ role, project, service }: Container) =>
    role !== "server" &&
    (role === "task" || !world.files[project.replace(/-try$/, "")].services[service].schedule);

  function automaticUpdateOf(project: string): string | undefined {
    const deployments = world.cluster.machines.find(({ node }) => node)?.node.view.records
      .deployment;
    const [name] =
      [...(deployments ?? [])].find(
        ([key, { value }]) =>
          key.startsWith(`${project}/`) &&
          value.author === "auto-update" &&
          value.phase === "running",
      ) ?? [];
    return name;
  }

  /** Returns the oldest request that has not had its run of a job. */
  function causeOf(container: Container): Command | string | undefined {
    const update = container.role === "job" ? automaticUpdateOf(container.project) : undefined;
    if (update !== undefined) requests.getOrInsert(update, new Set());
    // A deployment succeeds only after the jobs that its services wait for.
    const isSettled = ({ succeeded, verb }: Command) =>
      succeeded && /^compose (up|rollback|update)$/.test(verb) && isDeclaredJob(world, container);
    const fits = (request: Command | string) =>
      typeof request === "string"
        ? request === update
        : asksFor(request, container) && !isSettled(request);
    const [cause] =
      [...requests].find(([request, had]) => fits(request) && !had.has(nameOf(container))) ?? [];
    return cause;
  }

  /** Forgets the commands that have had the time to start their jobs. */
  function expireRequests(minimumAgeMs: number): void {
    for (const request of requests.keys()) {
      if (request.endedAt <= clock.wall - minimumAgeMs) requests.delete(request);
    }
  }

  world.on("begin", (command: Command) => requests.set(command, new Set()));

  applications.on("start", (container: Container) => {
    if (!isWatched(container)) return;
    const cause = causeOf(container);
    if (cause !== undefined) return void causes.set(container, cause);
    const last = finished.get(nameOf(container));
    if (last === undefined) return;
    const kind = container.role === "task" ? "3/a one-off command ran again" : "3/a job ran again";
    world.report(
      kind,
      `${container.task.sandbox.id} had ended with ${last.container.task.exitCode}`,
    );
  });

  applications.on("exit", (container: Container) => {
    if (!isWatched(container)) return;
    const { task } = container;
    const name = nameOf(container);
    const wasStopped = task.signal !== undefined || task.exitCode === TERMINATED;
    // A power cut ends a job's run too, because the job may have done its work.
    const isOver = task.host.isOn || isDeclaredJob(world, container);
    if (wasStopped || !isOver) return void finished.delete(name);
    finished.set(name, { container, at: clock.wall });
    requests.get(causes.get(container))?.add(name);
  });

  world.on("fault", () => {
    for (const [name, { container, at }] of finished) {
      if (clock.wall - at < RECORDING_MS && !isDeclaredJob(world, container)) finished.delete(name);
    }
  });

  let restingSince = 0;
  world.on("stepped", () => {
    if (!world.isHealthy || !world.isAtRest) restingSince = clock.wall;
    else if (clock.wall - restingSince >= START_MS) expireRequests(START_MS);
  });
  world.on("fault", () => {
    restingSince = clock.wall;
  });
  world.on("rested", () => expireRequests(0));
}
