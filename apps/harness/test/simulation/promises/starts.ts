// Promise 4, for the containers that a command must start, and those that it must not.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import { isCopy } from "../scenario.js";
import type { World } from "../world.js";
import { watchSelection } from "./selection.js";

const GRACE_MS = 20_000;

const isUp = ({ verb }: Command) => verb === "compose up";
const isPlain = ({ argv }: Command) => argv.length === 2;

export function watchStarts(world: World): void {
  const { applications, clock } = world;
  /** The services that have exited successfully in any project. A copy inherits such results. */
  const completed = new Set<string>();
  const started: Container[] = [];

  watchSelection(world);

  applications.on("exit", ({ task, service }: Container) => {
    if (task.exitCode === 0) completed.add(service);
  });

  applications.on("start", (container: Container) => {
    const { project, service, role, task } = container;
    started.push(container);
    if (role !== "server" || isCopy(project)) return;
    // The deployed definition may be that of any earlier command.
    const definitions = world.commands
      .filter(({ directory }) => directory === project)
      .map(({ files }) => files.services)
      .filter((services) => services[service] && !services[service].isRemoved);
    const isNeeded = (job: string) =>
      definitions.every(
        (services) =>
          services[service].dependsOn?.[job] === "completed_successfully" &&
          services[job] &&
          !services[job].isRemoved,
      );
    const job = Object.keys(definitions[0]?.[service].dependsOn ?? {}).find(isNeeded);
    if (job === undefined || completed.has(job)) return;
    world.report("4/a service started without its job", `${task.sandbox.id} needs ${job}`);
  });

  // `down`, then `up || rollback`.
  world.checks.push(async ([rollback, ...others]) => {
    if (rollback.verb !== "compose rollback" || !rollback.succeeded || others.length > 0) return;
    const { project } = rollback;
    const chain = world.commands.filter((one) => one.concerns(project)).slice(-4);
    const [good, down, bad] = chain;
    if (chain.length < 4 || !chain.every((one) => isPlain(one) && !one.sawFault)) return;
    if (!isUp(good) || !good.succeeded || down.verb !== "compose down" || !down.succeeded) return;
    if (!isUp(bad) || bad.succeeded || bad.wasInterrupted || !world.isHealthy) return;
    const servers = (containers: Iterable<Container>) =>
      [...containers].filter((one) => one.project === project && one.role === "server");
    const before = servers(started).filter(
      ({ startedAt }) => startedAt >= good.beganAt && startedAt <= good.endedAt,
    );
    const missing = () =>
      before.find(
        ({ service }) => !servers(applications.running).some((one) => one.service === service),
      );
    if (await clock.until(() => missing() === undefined, GRACE_MS)) return;
    world.report("4/rollback succeeded, but a service is down", missing().service);
  });
}
