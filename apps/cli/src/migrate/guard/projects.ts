// Keeps the wrappers' lists of projects. The wrappers are the record, so they outlast a lost journal.
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  GUARD_SOCKETS,
  type GuardedName,
  type GuardedProjects,
  readWrapper,
  removeWrappers,
  writablePaths,
} from "@flotilla/internal/docker-guard";
import { ownProgram } from "../../local-process/own-program.js";
import type { MovedProject } from "../journal/records.js";
import { isAnonymous } from "../plan/as-run/container-mounts.js";
import type { Session } from "../session.js";
import { admitUsers, dockerGroup } from "./users.js";
import { hasWrapper, updateWrapper, type WrapperSettings, writeWrapper } from "./wrappers.js";

/** The side that gets a project's `docker` commands. During a switch, neither does. */
export type Route = "flotilla" | "neither" | "docker";

type Projects = readonly { readonly name: string }[];

/** Returns the paths that get a wrapper. A move with its own directory leaves the system's alone. */
export async function wrappablePaths({ environment }: Session): Promise<string[]> {
  return environment["FLOTILLA_MIGRATE_DIR"] ? [] : await writablePaths();
}

/** Installs the wrappers or renews them, and gives these projects a route. */
export async function installWrappers(
  session: Session,
  projects: Projects,
  route: Exclude<Route, "docker">,
): Promise<void> {
  const paths = await wrappablePaths(session);
  const settings = await settingsOf(session, withRoute(await guardedAt(paths), projects, route));
  for (const path of paths) await writeWrapper(path, settings);
  if (paths.length > 0) await admitUsers(session, settings);
}

/** Tells whether {@link installWrappers} has nothing to change for these moved projects. */
export async function areWrapped(session: Session, projects: Projects): Promise<boolean> {
  const paths = await wrappablePaths(session);
  const guarded = withRoute(await guardedAt(paths), projects, "flotilla");
  const settings = await settingsOf(session, guarded);
  const results = await Promise.all(paths.map((path) => hasWrapper(path, settings)));
  return results.every(Boolean);
}

/**
 * Gives those of these projects a new route that have the route `from`. It needs no daemon. The
 * wrappers are removed with their last project.
 */
export async function reroute(
  session: Session,
  projects: Projects,
  { from, to }: { readonly from: Exclude<Route, "docker">; readonly to: Route },
): Promise<void> {
  const paths = await wrappablePaths(session);
  const before = await guardedAt(paths);
  const routed = from === "flotilla" ? before.moved : before.moving;
  const affected = projects.filter(({ name }) => routed.includes(name));
  if (affected.length === 0) return;

  const after = withRoute(before, affected, to);
  if (after.moved.length + after.moving.length === 0) await removeWrappers();
  else for (const path of paths) await updateWrapper(path, after);
}

function withRoute(before: GuardedProjects, projects: Projects, route: Route): GuardedProjects {
  const names = projects.map(({ name }) => name);
  const moved = before.moved.filter((name) => !names.includes(name));
  const moving = before.moving.filter((name) => !names.includes(name));
  if (route === "flotilla") moved.push(...names);
  if (route === "neither") moving.push(...names);
  const kept = before.names.filter(({ project }) => [...moved, ...moving].includes(project));
  return { moved: moved.sort(), moving: moving.sort(), names: kept };
}

async function guardedAt(paths: readonly string[]): Promise<GuardedProjects> {
  const wrappers = await Promise.all(paths.map(readWrapper));
  const moved = new Set(wrappers.flatMap((wrapper) => wrapper?.moved ?? []));
  const moving = new Set(wrappers.flatMap((wrapper) => wrapper?.moving ?? []));
  const names = wrappers.flatMap((wrapper) => wrapper?.names ?? []);
  return { moved: [...moved], moving: [...moving], names };
}

/** `blocked` has the networks that the moves have taken from Docker. */
function namesOf(moved: MovedProject, blocked: readonly string[]): GuardedName[] {
  const { name: project, footprint, adopted, volumes, definedNetworks, externalNetworks } = moved;
  const named = (kind: GuardedName["kind"], names: readonly string[]): GuardedName[] =>
    names.map((name) => ({ kind, name, project }));
  return [
    ...named("container", footprint?.names ?? (adopted ? [adopted.name] : [])),
    ...named(
      "network",
      [...definedNetworks, ...externalNetworks].filter((name) => blocked.includes(name)),
    ),
    ...named(
      "volume",
      Object.values(volumes).map(({ name }) => name),
    ),
    ...named("anonymous-volume", footprint?.volumes.filter((Name) => isAnonymous({ Name })) ?? []),
  ];
}

async function settingsOf(
  { api, docker, environment, journal, machine }: Session,
  guarded: GuardedProjects,
): Promise<WrapperSettings> {
  // The volumes and the socket are both in the daemon's data directory.
  const { volumes } = await api.volumes.importDirectory(machine);
  const socket = join(dirname(volumes), "api.sock");
  const routed = [...guarded.moved, ...guarded.moving];
  const blocked = journal.state.networks.map(({ network }) => network.Name);
  const recorded = journal.state.projects.filter(({ name }) => routed.includes(name));
  return {
    ...guarded,
    names: [...guarded.names, ...recorded.flatMap((project) => namesOf(project, blocked))],
    dockerSocket: docker.socket,
    dockerGroup: (await dockerGroup(docker.socket))?.name ?? "",
    sockets: GUARD_SOCKETS,
    program: ownProgram(environment),
    endpoint: existsSync(socket) ? `unix://${socket}` : "",
  };
}
