// Keeps the wrappers' lists of projects. The wrappers are the record, so they outlast a lost journal.
import {
  type GuardedProjects,
  readWrapper,
  removeWrappers,
  writablePaths,
} from "@flotilla/internal/docker-guard";
import { ownProgram } from "../../local-process/own-program.js";
import type { Session } from "../session.js";
import { writeWrapper } from "./wrappers.js";

/** The side that gets a project's `docker compose` commands. During a switch, neither does. */
export type Route = "flotilla" | "neither" | "docker";

/** Finding the program takes a process, which must not add to the downtime. */
const programs = new WeakMap<Session, string[]>();

/** Returns the paths that get a wrapper. A move with its own directory leaves the system's alone. */
export async function wrappablePaths({ environment }: Session): Promise<string[]> {
  return environment["FLOTILLA_MIGRATE_DIR"] ? [] : await writablePaths();
}

/** Returns the words with which the wrappers run `flotilla`. */
export function programOf(session: Session): string[] {
  const program = programs.get(session) ?? ownProgram(session.environment);
  programs.set(session, program);
  return program;
}

/** Sends these projects' commands to one side. The wrappers are removed with their last project. */
export async function routeProjects(
  session: Session,
  projects: readonly { readonly name: string }[],
  route: Route,
): Promise<void> {
  const paths = await wrappablePaths(session);
  if (paths.length === 0) return;

  const names = projects.map(({ name }) => name);
  const before = await guardedAt(paths);
  const moved = before.moved.filter((name) => !names.includes(name));
  const moving = before.moving.filter((name) => !names.includes(name));
  if (route === "flotilla") moved.push(...names);
  if (route === "neither") moving.push(...names);
  if (moved.length + moving.length === 0) {
    await removeWrappers();
    return;
  }

  const { context, docker } = session;
  const endpoint = context.isLocal ? context.endpoints?.[0] : undefined;
  const program = programOf(session);
  for (const path of paths)
    await writeWrapper(path, { moved, moving, dockerSocket: docker.socket, program, endpoint });
}

/** Gives those of these projects a new route that have the route `from`. */
export async function rerouteProjects(
  session: Session,
  projects: readonly { readonly name: string }[],
  { from, to }: { readonly from: Exclude<Route, "docker">; readonly to: Route },
): Promise<void> {
  const { moved, moving } = await guardedAt(await wrappablePaths(session));
  const routed = from === "flotilla" ? moved : moving;
  const affected = projects.filter(({ name }) => routed.includes(name));
  if (affected.length > 0) await routeProjects(session, affected, to);
}

async function guardedAt(paths: readonly string[]): Promise<GuardedProjects> {
  const wrappers = await Promise.all(paths.map(readWrapper));
  const moved = new Set(wrappers.flatMap((wrapper) => wrapper?.moved ?? []));
  const moving = new Set(wrappers.flatMap((wrapper) => wrapper?.moving ?? []));
  return { moved: [...moved], moving: [...moving] };
}
