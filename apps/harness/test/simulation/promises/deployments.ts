// Promise 4: the containers are those that the last accepted command asked for. Promise 7, for images.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import { isBuilt, type Service, servicesOf } from "../project.js";
import { isCopy } from "../scenario.js";
import type { World } from "../world.js";
import { RollbackModel } from "./rollbacks.js";
import { watchStarts } from "./starts.js";

const GRACE_MS = 20_000;

/** Returns the servers that an `up` names, with the number of replicas that it asks for. */
function wantedBy(command: Command): [string, Service, number][] {
  const [scaled, count] = command.value("--scale")?.split("=") ?? [];
  return servicesOf(command.files)
    .filter(([name, { profile }]) =>
      command.operands.length > 0
        ? command.operands.includes(name)
        : !profile || command.has(profile),
    )
    .filter(([, { role }]) => role === "server")
    .map(([name, service]) => {
      // A service runs once with each replica of the one whose network it joins.
      const owner = command.files.services[service.joins] ? service.joins : name;
      const { replicas = 1 } = command.files.services[owner];
      return [name, service, owner === scaled ? Number(count) : replicas];
    });
}

const builds = ({ output }: Command) => /^Building /m.test(output);
const pulls = (command: Command) =>
  /^Pulling /m.test(command.output) || command.has("--pull") || command.verb === "compose update";
const wasCancelled = (command: Command) => !command.succeeded && /cancel/.test(command.error);

export function watchDeployments(world: World): void {
  const { applications, clock } = world;
  /** The image versions that a project's own commands have asked for. Without an entry, any will do. */
  const allowed = new Map<string, Set<number>>();
  const started: Container[] = [];
  const serversOf = (project: string, service?: string) =>
    [...applications.running].filter(
      (one) =>
        one.project === project &&
        one.role === "server" &&
        (service ?? one.service) === one.service,
    );
  const describe = (containers: readonly Container[]) =>
    containers
      .map(({ service, version, setting }) => `${service} ${version}.${setting}`)
      .sort()
      .join(", ");
  const rollbacks = new RollbackModel(world, (project) => describe(serversOf(project)));
  const updatesItself = ({ image, autoUpdate }: Service) => image === "pulled" && autoUpdate;

  function checkImage({ project, service, version, task }: Container): void {
    const own = allowed.get(`${project} ${service}`);
    if (own === undefined || own.has(version) || isCopy(project)) return;
    const isPulled = world.files[project].services[service].image === "pulled";
    const maker = world.commands.findLast((one) =>
      isPulled ? pulls(one) : builds(one) && one.versions.has(version),
    );
    const wasRejected = started.some(
      (one) =>
        one.task !== task &&
        one.project === project &&
        one.version === version &&
        !one.task.isAlive &&
        one.startedAt < world.commands.findLast(({ verb }) => verb === "compose rollback")?.beganAt,
    );
    let kind = "4/an image that nobody asked for";
    if (wasRejected) kind = "4/a rolled-back image returned";
    else if (maker?.project !== project) kind = "7/an image of another project";
    else if (wasCancelled(maker)) kind = "4/a cancelled build runs";
    world.report(kind, `${task.sandbox.id} runs version ${version}, not ${[...own].join(" or ")}`);
    own.add(version);
  }

  function noteImages(command: Command): void {
    for (const [name, service] of Object.entries(command.files.services)) {
      const key = `${command.project} ${name}`;
      if (isBuilt(service) && builds(command)) {
        for (const version of command.versions) {
          const hasRun = started.some((one) => one.version === version);
          if (!wasCancelled(command) || hasRun) allowed.get(key)?.add(version);
        }
      }
      if (service.image === "pulled" && pulls(command)) {
        for (const { version } of world.published.get(name)) allowed.get(key)?.add(version);
      }
      if (/^(compose|docker) (down|rm|rollback)$/.test(command.verb)) allowed.delete(key);
    }
  }

  function allowOnlyRunning(project: string): void {
    for (const { service } of serversOf(project)) {
      allowed.set(
        `${project} ${service}`,
        new Set(serversOf(project, service).map(({ version }) => version)),
      );
    }
  }

  /** Returns how the containers differ from what a successful `up` has asked for. */
  function differences(command: Command): string[] {
    return wantedBy(command).flatMap(([name, service, replicas]) => {
      const containers = serversOf(command.project, name);
      const isKept = ({ startedAt }) => command.has("--no-recreate") && startedAt < command.beganAt;
      const { version } = command.files.release;
      const isStale = (one: Container) =>
        one.setting !== service.setting ||
        (isBuilt(service) && command.has("--build") && !command.versions.has(one.version));
      // With --no-recreate, a container that exists may have been stopped, and is started as it is.
      const existed = (one: Container) =>
        started.some((other) => other.task.sandbox.id === one.task.sandbox.id && isKept(other));
      const stale = containers.filter((one) => isStale(one) && !existed(one));
      const hasOlder = containers.some((one) => isStale(one) && existed(one));
      if (stale.length > 0 && (hasOlder || !command.has("--no-recreate"))) {
        return `${describe(stale)} runs, but the files have ${version}.${service.setting}`;
      }
      const isShort = containers.length < replicas && world.isHealthy && !updatesItself(service);
      // A replica count from an earlier --scale may stay.
      const isOver = containers.length > replicas && command.value("--scale")?.startsWith(name);
      return isShort || isOver
        ? `${name} has ${containers.length} containers, not ${replicas}`
        : [];
    });
  }

  async function checkUp(command: Command, rivals: readonly Command[]): Promise<boolean> {
    if (await clock.until(() => differences(command).length === 0, GRACE_MS)) return true;
    let kind = "4/up succeeded, but other containers run";
    if (rivals.length > 0) kind = "4/an earlier up replaced a later one";
    else if (command.has("--no-recreate"))
      kind = "4/up --no-recreate succeeded, but other containers run";
    world.report(kind, `${command.line}: ${differences(command)[0]}`);
    return false;
  }

  applications.on("start", (container: Container) => {
    const { project, service, version } = container;
    started.push(container);
    const isUnattended = !world.running.some(
      (one) =>
        one.project === project &&
        one.verb === "compose up" &&
        /^ +(update|replace) /m.test(one.output),
    );
    if (
      isUnattended &&
      container.role === "server" &&
      updatesItself(world.files[project]?.services[service] ?? {})
    ) {
      allowed.get(`${project} ${service}`)?.add(version);
    }
  });

  world.on("end", noteImages);
  watchStarts(world);

  world.checks.push(async (commands) => {
    for (const project of new Set(commands.flatMap((one) => one.project ?? []))) {
      const own = commands.filter((one) => one.project === project && !one.onlyReads);
      const command = own.at(-1);
      if (command === undefined) continue;
      const rivals = own.slice(0, -1);
      const isUndisturbed = commands.every(
        (one) => !one.sawFault && (own.includes(one) || !one.concerns(project)),
      );
      const isPlainUp = (one: Command) => one.verb === "compose up" && !one.has("--exit-code-from");
      const hasUpdates = Object.values(command.files.services).some(updatesItself);
      const known = rollbacks.take(project);
      const isAlone = own.length === 1 && isUndisturbed;
      const before = isAlone && !hasUpdates && world.isHealthy ? known : undefined;
      if (command.succeeded && command.verb === "compose rollback" && isAlone) {
        await rollbacks.checkRollback(command, before);
        allowOnlyRunning(project);
      }
      // A profile may start a service that the release has left stopped.
      const hasFailed = !command.succeeded && !command.wasInterrupted && !command.has("--profile");
      // An `up` that offers `--accept` may have succeeded, and left work undone.
      const isCertain = command.operands.length === 0 && !command.output.includes("--accept");
      if (hasFailed && isPlainUp(command) && isCertain)
        await rollbacks.noteFailure(command, before);
      if (!command.succeeded || !isPlainUp(command) || !rivals.every(isPlainUp) || !isUndisturbed)
        continue;
      if (isCopy(project) || !(await checkUp(command, rivals))) continue;
      for (const container of serversOf(project)) checkImage(container);
      if (command.operands.length > 0 || command.has("--no-recreate") || rivals.length > 0)
        continue;
      if (
        serversOf(project).length ===
        wantedBy(command).reduce((sum, [, , replicas]) => sum + replicas, 0)
      ) {
        for (const [name] of wantedBy(command)) {
          const versions = serversOf(project, name).map(({ version }) => version);
          if (!allowed.has(`${project} ${name}`) && versions.length > 0)
            allowed.set(`${project} ${name}`, new Set(versions));
        }
      }
      // A version that crashes later is no longer one to return to. versions.ts checks that.
      if (serversOf(project).some(({ task }) => task.env.FAULT ?? task.env.IMAGE_FAULT)) continue;
      rollbacks.noteRelease(project, before);
    }
  });

  // `stop` and `down`. They may leave orphans, and the services of inactive profiles.
  world.checks.push(async ([command, ...others]) => {
    const { verb, project, directory, operands, files } = command;
    if (!/^compose (stop|down)$/.test(verb) || project !== directory || others.length > 0) return;
    if (!command.succeeded || command.sawFault || !world.isHealthy) return;
    const survivors = () =>
      servicesOf(files)
        .filter(([name, { profile }]) => (operands.length > 0 ? operands.includes(name) : !profile))
        .flatMap(([name]) => serversOf(project, name))
        .filter(({ startedAt }) => startedAt < command.beganAt);
    if (await clock.until(() => survivors().length === 0, GRACE_MS)) return;
    world.report(
      `4/${verb} succeeded, but a container still runs`,
      `${command.line} left ${describe(survivors())}`,
    );
  });

  // One-off containers, and `up --exit-code-from`.
  world.checks.push(async (commands) => {
    for (const command of commands.filter(({ succeeded, sawFault }) => succeeded && !sawFault)) {
      const since = ({ project, startedAt }) =>
        project === command.project && startedAt >= command.beganAt;
      const awaited = command.value("--exit-code-from");
      const isJob = command.files.services[awaited]?.role === "job";
      if (
        isJob &&
        commands.length === 1 &&
        !started.some((one) => since(one) && one.service === awaited)
      ) {
        world.report(
          "4/an exit code from an earlier run",
          `${command.line} did not run ${awaited}`,
        );
      }
      if (command.verb !== "compose run" || command.hintOf) continue;
      const container = () => started.find((one) => command.has(`TASK=${one.task.env.TASK}`));
      if (!(await clock.until(container, GRACE_MS))) {
        const kind = command.has("--user")
          ? "4/run hid a failed start"
          : "4/run succeeded, but nothing started";
        if (commands.length === 1) world.report(kind, `${command.line} exited with 0`);
      } else checkImage(container());
    }
  });
}
