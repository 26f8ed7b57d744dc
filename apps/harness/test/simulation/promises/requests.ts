// Promise 6, and the part of promise 7 that concerns requests. Every proxy is asked after each change.
import type { Container } from "../application.js";
import type { Command } from "../command.js";
import { addressesOf } from "../generate-project.js";
import { type Route, servicesOf } from "../project.js";
import type { World } from "../world.js";

/** One address on one machine's proxy. */
interface Watched extends Route {
  readonly project: string;
  /** The last time that it asked for a password. */
  protectedAt?: number | undefined;
  /** Its project has answered it. */
  isOwned?: boolean;
}

const urlOf = ({ host, path = "/" }: Route) => `${host}${path}`;
const takesAllDown = ({ verb, operands }: Command) =>
  verb === "compose down" && operands.length === 0;

function declaresPassword({ files }: Command, route: Route): boolean {
  const routes = servicesOf(files).flatMap(([, service]) => service.routes ?? []);
  const exact = routes.find((one) => urlOf(one) === urlOf(route));
  return (exact ?? routes.find((one) => urlOf(one) === `${route.host}/`))?.hasPassword === true;
}

export function watchRequests(world: World): void {
  const { applications, clock, cluster } = world;
  const watched = cluster.machines.map(() =>
    Object.keys(world.files).flatMap((project) =>
      addressesOf(project).map((route): Watched => ({ ...route, project })),
    ),
  );
  /** A command's output is complete only at its end, so these are judged later. */
  let openings: { route: Watched; at: number; by: Container }[] = [];
  let isDue = false;

  /** A route that has had its password from the start needs it, even if no proxy has asked for it yet. */
  function wasAlwaysProtected(route: Watched, { service }: Container): boolean {
    const own = world.commands.filter(({ directory }) => directory === route.project);
    const needsPassword = (one: Route) => urlOf(one) === urlOf(route) && one.hasPassword;
    return own.every(({ files }) => files.services[service]?.routes?.some(needsPassword));
  }

  /** During `down`, an open path may fall to a protected route that goes a moment later. */
  const isGoing = ({ project, protectedAt }: Watched) =>
    !protectedAt && world.running.some((one) => one.project === project && takesAllDown(one));

  function request(): void {
    isDue = false;
    for (const [index, { caddy }] of cluster.machines.entries()) {
      for (const route of caddy?.task.isAlive ? watched[index] : []) {
        const { status, backend } = caddy.answer(route.host, route.path ?? "/");
        if (status === 401 && !isGoing(route)) route.protectedAt = clock.wall;
        const by =
          backend &&
          applications
            .serving()
            .find(({ task }) => task.spec.container.network.address === backend);
        if (!by) continue;
        if (by.project === route.project) {
          if (route.protectedAt) openings.push({ route: { ...route }, at: clock.wall, by });
          else if (wasAlwaysProtected(route, by))
            world.report(
              "6/no password: it was never required",
              `${by.task.sandbox.id} answered ${urlOf(route)}`,
            );
          route.protectedAt = undefined;
          route.isOwned = true;
        } else if (
          route.isOwned &&
          !world.running.some(({ project }) => project === route.project)
        ) {
          const isServed = applications
            .serving(route.project)
            .some(({ service }) => service === "web");
          if (isServed)
            world.report(
              "7/requests go to another project",
              `${by.task.sandbox.id} answers ${urlOf(route)}`,
            );
        }
      }
    }
  }

  function requestSoon(): void {
    if (!isDue) clock.after(0, request);
    isDue = true;
  }

  world.on("routes", requestSoon);
  applications.on("serving", requestSoon);

  // A project that is down has given up its addresses. Their passwords are still expected.
  world.on("begin", (command: Command) => {
    if (!takesAllDown(command)) return;
    for (const route of watched.flat())
      if (route.project === command.project) route.isOwned = false;
  });
  world.on("end", ({ project }: Command) => {
    for (const route of watched.flat().filter((one) => one.project === project)) {
      // The project itself may have given the address up.
      route.isOwned = false;
    }
    requestSoon();
  });

  world.on("stepped", () => {
    for (const { route, at, by } of openings) {
      const own = world.commands.filter((one) => one.concerns(route.project) && one.beganAt <= at);
      const since = own.filter(
        (one) => !one.succeeded || (one.endedAt ?? at) >= route.protectedAt - 1_000,
      );
      const namesIt = (one: Command) =>
        one.accepts("unprotected-route") || one.has("--revert-protection");
      if (since.some(namesIt)) continue;
      const deployments = own.filter(({ verb }) => /^compose (up|rollback|create|run)$/.test(verb));
      const recent = deployments.filter((one) => since.includes(one) || one === deployments.at(-1));
      let cause = "its backend is gone";
      if (recent.some(({ verb }) => verb === "compose rollback")) cause = "a rollback dropped it";
      else if (recent.some((one) => !declaresPassword(one, route)))
        cause = "the request did not name that";
      world.report(`6/no password: ${cause}`, `${by.task.sandbox.id} answered ${urlOf(route)}`);
    }
    openings = [];
  });
}
