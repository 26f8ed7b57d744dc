// Promise 5, and the part of promise 7 that concerns containers.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import { isCopy } from "../scenario.js";
import type { World } from "../world.js";
import { countServing } from "./reboots.js";

const RETURN_MS = 90_000;
const DAY_MS = 86_400_000;
/** The exit status of a job whose server went away. */
const LOST_SERVER = 2;
const TERMINATED = 143;
const STOPS = /^(compose|docker) (down|stop|kill|rm|create)$|^(stop|destroy)$/;

/** Tells whether a command asks for a service to stop, or says that it stays stopped. */
function isMeantToStop(command: Command, service: string): boolean {
  const removal = new RegExp(
    `^ +(remove|stop) +${service}\\b|\\b${service}\\b.*(stays|is left) (stopped|down)`,
    "m",
  );
  return (
    STOPS.test(command.verb) ||
    command.has("--exit-code-from", `${service}=0`) ||
    removal.test(command.output)
  );
}

export function watchServing(world: World): void {
  const { applications, clock, cluster } = world;
  const servingBefore = new Map<Command, string[]>();
  let faultAt = Number.NEGATIVE_INFINITY;
  /** The commands during which a container that cannot work has started in their project. */
  const withBadVersion = new Set<Command>();
  /** The services whose last container has a bad image from an automatic update. */
  const badlyUpdated = new Set<string>();
  const isUndisturbed = () => world.isHealthy && clock.now > faultAt + 60_000;

  world.on("fault", () => {
    faultAt = clock.now;
  });

  applications.on("start", ({ task, project, role }: Container) => {
    if (role === "task" || !(task.env.FAULT ?? task.env.IMAGE_FAULT)) return;
    for (const one of world.running) if (one.project === project) withBadVersion.add(one);
  });

  // A failed update leaves its version in place if the data may have changed.
  applications.on("start", ({ task, project, service, role }: Container) => {
    if (role !== "server") return;
    const { image, autoUpdate } = world.files[project]?.services[service] ?? {};
    const isUnattended = !world.running.some(
      (one) => one.project === project && /^compose (up|rollback)$/.test(one.verb),
    );
    const wasUpdated = world.commands.some(
      (one) => one.project === project && one.verb === "compose update",
    );
    if (!task.env.IMAGE_FAULT) badlyUpdated.delete(`${project} ${service}`);
    else if (image === "pulled" && (autoUpdate || wasUpdated) && isUnattended)
      badlyUpdated.add(`${project} ${service}`);
  });

  /** The plan said that all containers stop, and the revision that the operator chose cannot start. */
  const restoredBadVersion = (command: Command) =>
    withBadVersion.has(command) &&
    /^All containers stop meanwhile.*^ +data: restored$/ms.test(command.output);

  /** The command has said that the service's earlier image must not start on its data. */
  const keptNewVersion = (command: Command, service: string) =>
    new RegExp(`^ +${service} +new version.*a newer image may have migrated the data`, "ms").test(
      command.output,
    );

  world.on("begin", (command: Command) => {
    if (world.isAtRest) servingBefore.set(command, [...countServing(world).keys()]);
  });

  world.checks.push(async ([command, ...others]) => {
    if (others.length > 0 || command.sawFault || command.onlyReads) return;
    const expected = (servingBefore.get(command) ?? []).filter((name) => {
      const [project, service] = name.split(" ");
      if (isCopy(project)) return false;
      if (!command.concerns(project)) return true;
      if (restoredBadVersion(command) || keptNewVersion(command, service)) return false;
      return !command.succeeded && !isMeantToStop(command, service);
    });
    const missing = () =>
      expected.filter((name) => !countServing(world).has(name) && !badlyUpdated.has(name));
    if (await clock.until(() => missing().length === 0, RETURN_MS)) return;
    const [name] = missing();
    const detail = `${name} no longer serves after ${command.line}: ${command.error}`;
    const state = cluster.isWhole
      ? world.isHealthy
        ? ""
        : " on a full disk"
      : " while a machine is down";
    if (!command.concerns(name.split(" ")[0]))
      world.report("7/another project stopped a service", detail);
    else if (command.wasInterrupted)
      world.report(`5/${command.verb} hangs without the service${state}`, detail);
    else world.report(`5/a failed ${command.verb} stopped a service${state}`, detail);
  });

  // Backups are due at midnight. One that comes earlier may stop a database during its first set-up.
  const firstDays = new Map<string, number>();
  const today = () => Math.floor(clock.wall / DAY_MS);
  applications.on("start", ({ project, service }: Container) => {
    if (!firstDays.has(`${project} ${service}`)) firstDays.set(`${project} ${service}`, today());
  });
  applications.on("exit", ({ task, project, service, role }: Container) => {
    const { data, shares } = world.files[project]?.services[service] ?? {};
    const isNew = firstDays.get(`${project} ${service}`) === today() && data && !shares;
    if (role !== "server" || !isNew || task.exitCode !== TERMINATED) return;
    if (world.running.length > 0 || world.commands.some(({ verb }) => verb === "backup run"))
      return;
    const { claims = [] } = task.host.node?.view.records.backupOperation.get("write")?.value ?? {};
    const isStopped = claims.some(
      ({ type, resources }) =>
        type === "backup-stop" && resources.includes(`unit:${task.sandbox.id}`),
    );
    if (isStopped) world.report("4/a backup stopped a service before its time", task.sandbox.id);
  });

  /** A deployment fails through no fault of its own if another operation takes away what it needs. */
  function blameRival(project: string | undefined, what: string, detail: string): void {
    const recent = world.commands.filter(
      ({ endedAt = clock.wall }) => endedAt > clock.wall - 60_000,
    );
    const own = world.running.filter(
      (one) => one.verb === "compose up" && (project ?? one.project) === one.project,
    );
    const rivals = recent.filter(
      (one) => one !== own[0] && (one.endedAt ?? clock.wall) >= own[0]?.beganAt,
    );
    const rival = rivals.find((one) => /^(backup run|image prune)$/.test(one.verb));
    const hasOwnRival = rivals.some((one) => one.project === own[0].project && what === "server");
    if (
      rival &&
      !hasOwnRival &&
      isUndisturbed() &&
      (rival.verb === "backup run") === (what === "server")
    ) {
      world.report(`5/${rival.verb} broke a deployment`, detail);
    }
  }

  applications.on("exit", ({ task, project }: Container) => {
    if (task.exitCode === LOST_SERVER)
      blameRival(project, "server", `${task.sandbox.id} lost ${task.env.USES}`);
  });
  cluster.registry.onMissing = (digest) =>
    blameRival(undefined, "image", `no machine has ${digest}`);
}
