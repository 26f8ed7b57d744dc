// Promises 4 and 5, for versions that do not work. They go by what containers did, not by stored verdicts.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import type { Image } from "../edges/images.js";
import { isBuilt, servicesOf } from "../project.js";
import { isCopy } from "../scenario.js";
import type { World } from "../world.js";

/** A version that has crashed this often keeps crashing. */
const LOOP_CRASHES = 4;
/** Longer than the delay before a container is restarted. */
const RESTART_MS = 20_000;
const CRASHED = 1;
const TERMINATED = 143;

const serviceKey = ({ project, service }: Container) => `${project} ${service}`;
const versionKey = (one: Container) => `${serviceKey(one)} ${one.version}.${one.setting}`;
const faultOf = ({ task }: Container) => task.env.FAULT ?? task.env.IMAGE_FAULT;
const isDeployment = ({ verb }: Command) => /^compose (up|rollback|update)$/.test(verb);

/** The servers that have started so far. */
class Starts {
  readonly all: Container[] = [];

  constructor(world: World) {
    world.applications.on("start", (container: Container) => {
      if (container.role === "server" && !isCopy(container.project)) this.all.push(container);
    });
  }

  /** Returns the last container of each of a project's services. */
  latest(project: string | undefined): Container[] {
    const own = this.all.filter((one) => one.project === project);
    return [...new Map(own.map((one) => [one.service, one])).values()];
  }

  during({ project, beganAt, endedAt }: Command): Container[] {
    return this.all.filter(
      (one) => one.project === project && one.startedAt >= beganAt && one.startedAt <= endedAt,
    );
  }

  /** Tells whether a container's version was deployed at a date, and had crashed at each recent start. */
  wasLooping(container: Container, at: number): boolean {
    const earlier = this.all.filter(
      (one) => serviceKey(one) === serviceKey(container) && one.startedAt < at,
    );
    const recent = earlier.slice(-LOOP_CRASHES - 1);
    const isSame = recent.every((one) => versionKey(one) === versionKey(container));
    const crashes = recent.filter(({ task }) => task.exitCode === CRASHED);
    const wasStopped = recent.some(({ task }) => task.exitCode === TERMINATED);
    return isSame && !wasStopped && crashes.length >= LOOP_CRASHES;
  }

  /** Counts the crashes of a container's version, among the containers that started before a date. */
  crashesOf(container: Container, before: number): number {
    const hasCrashed = (one: Container) => one.task.exitCode === CRASHED && one.startedAt < before;
    const same = this.all.filter((one) => versionKey(one) === versionKey(container));
    return same.filter(hasCrashed).length;
  }
}

/** Tells whether a deployment's success says that a service works. */
function vouchesFor(command: Command, container: Container, starts: Starts): boolean {
  const { verb, operands, files, beganAt } = command;
  if (verb === "compose rollback") return true;
  if (verb === "compose update") {
    return starts.all.find((one) => versionKey(one) === versionKey(container)).startedAt >= beganAt;
  }
  const { profile, isRemoved } = files.services[container.service];
  if (isRemoved || command.has("--exit-code-from")) return false;
  if (operands.length > 0) return operands.includes(container.service);
  return profile === undefined || command.has(profile);
}

/** A deployment that exits with 0 leaves no service in a crash loop. */
function watchCrashLoops(world: World, starts: Starts): void {
  world.checks.push(async (commands) => {
    const command = commands.at(-1);
    const isLast = commands.every(({ endedAt }) => endedAt <= command.endedAt);
    if (!isDeployment(command) || !command.succeeded || !isLast) return;

    // A version that serves before each crash shows its fault only in time.
    const isKnownToCrash = (one: Container) =>
      faultOf(one) === "crash" || starts.wasLooping(one, command.beganAt);
    for (const container of starts.latest(command.project).filter(isKnownToCrash)) {
      if (container.startedAt > command.endedAt && !starts.crashesOf(container, command.endedAt))
        continue;
      if (!vouchesFor(command, container, starts)) continue;

      // It may have been stopped between two crashes.
      const isNext = (one: Container) =>
        versionKey(one) === versionKey(container) && one.startedAt >= command.endedAt;
      const continues = () => container.task.isAlive || starts.all.some(isNext);
      if (!(await world.clock.until(continues, RESTART_MS))) continue;
      const detail = `${command.line} exited with 0, but ${container.task.sandbox.id} keeps crashing`;
      world.report(`4/${command.verb} succeeded in a crash loop`, detail);
    }
  });
}

/** A default rollback deploys no version that kept crashing, or that only a failed deployment has brought. */
function watchRollbacks(world: World, starts: Starts): void {
  /** The versions whose first container has started in a deployment that failed. */
  const unproven = new Set<string>();
  /** The services that `down` has removed since their last start. */
  const removed = new Set<string>();
  /** The versions that were deployed when a rollback began. It may restart those. */
  const deployedBefore = new Map<Command, Set<string>>();

  world.applications.on("start", (container: Container) => removed.delete(serviceKey(container)));

  world.on("begin", (command: Command) => {
    if (command.verb !== "compose rollback") return;
    const latest = starts.latest(command.project).filter((one) => !removed.has(serviceKey(one)));
    const deployed = [...latest, ...world.applications.running];
    deployedBefore.set(command, new Set(deployed.map(versionKey)));
  });

  function checkRollback(command: Command): void {
    for (const container of starts.during(command)) {
      const version = versionKey(container);
      if (deployedBefore.get(command).has(version)) continue;
      const detail = `${command.line} started ${version}`;
      if (starts.crashesOf(container, command.beganAt) >= LOOP_CRASHES)
        world.report("4/rollback chose a version that kept crashing", detail);
      else if (unproven.has(version))
        world.report("4/rollback chose the version of a failed deployment", detail);
    }
  }

  function noteOutcome(command: Command, isAlone: boolean): void {
    const { project, succeeded, sawFault, wasInterrupted, beganAt } = command;
    if (succeeded) {
      const running = [...world.applications.running].filter((one) => one.project === project);
      for (const one of [...starts.latest(project), ...running]) unproven.delete(versionKey(one));
      return;
    }
    // The deployment may have succeeded without its command.
    if (!isAlone || sawFault || wasInterrupted) {
      unproven.clear();
      return;
    }
    const known = new Set(starts.all.filter((one) => one.startedAt < beganAt).map(versionKey));
    const versions = starts.during(command).map(versionKey);
    for (const version of versions.filter((one) => !known.has(one))) unproven.add(version);
  }

  world.checks.push((commands) => {
    const changes = commands.filter(({ onlyReads }) => !onlyReads);
    const isAlone = changes.length === 1;
    for (const command of changes) {
      const { verb, project, operands, succeeded } = command;
      const isDefault = operands.length === 0 && !command.has("--data");
      if (verb === "compose rollback" && isDefault && isAlone) checkRollback(command);
      if (isDeployment(command)) noteOutcome(command, isAlone);
      if (verb !== "compose down" || !succeeded || !isAlone || operands.length > 0) continue;
      for (const one of starts.latest(project)) {
        if (!one.task.isAlive) removed.add(serviceKey(one));
      }
    }
  });
}

/** No container stops for an image that its successor's machine cannot fetch. */
function watchPreparations(world: World, starts: Starts): void {
  /** The versions that a machine has failed to fetch during each command. */
  const unfetched = new Map<Command, Set<number>>();
  const servingBefore = new Map<Command, Container[]>();

  world.cluster.registry.onFetchFailure = ({ Env }: Image) => {
    const version = Number(/\bVERSION=(\d+)/.exec(Env.join(" "))?.[1]);
    for (const command of world.running) unfetched.get(command).add(version);
  };

  world.on("begin", (command: Command) => {
    unfetched.set(command, new Set());
    servingBefore.set(command, world.isAtRest ? world.applications.serving(command.project) : []);
  });

  world.checks.push(([command, ...others]) => {
    if (!isDeployment(command) || command.sawFault || others.length > 0) return;
    // The cluster also copies the images of earlier deployments, which may fail at any time.
    if (command.succeeded) return;
    for (const [name, service] of servicesOf(command.files)) {
      const published = world.published.get(name)?.map(({ version }) => version) ?? [];
      const own = isBuilt(service) ? [...command.versions] : published;
      const version = own.find((one) => unfetched.get(command).has(one));
      // The command may have deployed a later version while the copy of this one kept failing.
      const successors = starts.all.filter((one) => one.service === name && one.version >= version);
      // Each replica that has got a successor had to stop for it.
      const [stopped] = servingBefore
        .get(command)
        .filter((one) => one.service === name && one.task.exitCode === TERMINATED)
        .slice(successors.length);
      if (version === undefined || stopped === undefined) continue;
      const detail = `${command.line} stopped ${stopped.task.sandbox.id} for version ${version}`;
      world.report("5/a failed preparation stopped a service", detail);
    }
  });
}

export function watchVersions(world: World): void {
  const starts = new Starts(world);
  watchCrashLoops(world, starts);
  watchRollbacks(world, starts);
  watchPreparations(world, starts);
}
