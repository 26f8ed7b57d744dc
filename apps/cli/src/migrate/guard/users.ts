// The users who may use Docker's socket. The daemon gives its sockets for the guard the same access.
import { existsSync } from "node:fs";
import { chmod, chown, readFile, stat } from "node:fs/promises";
import { ClientError } from "@flotilla/client";
import { Connection } from "@flotilla/client/internal";
import { findGroup, GUARD_ROUTE, type Wrapper } from "@flotilla/internal/docker-guard";
import type { Session } from "../session.js";

const GROUP_WRITE = 0o020;
const OTHERS_WRITE = 0o002;

/** Returns the group that may use Docker's socket, unless that is root's. */
export async function dockerGroup(socket: string): ReturnType<typeof findGroup> {
  const stats = await stat(socket).catch(() => undefined);
  return stats?.gid && stats.mode & GROUP_WRITE ? findGroup(stats.gid) : undefined;
}

/** Names the users other than root who may use Docker's socket, if there can be any. */
export async function dockerUsers(socket: string): Promise<string | undefined> {
  const stats = await stat(socket).catch(() => undefined);
  if (stats && stats.mode & OTHERS_WRITE) return "all other users";
  const group = await dockerGroup(socket);
  if (group === undefined) return undefined;

  const accounts = (await readFile("/etc/passwd", "utf8"))
    .split("\n")
    .map((line) => line.split(":"));
  const primary = accounts.filter(([, , , gid]) => gid === `${group.gid}`).map(([name]) => name);
  const members = [...new Set([...group.members, ...primary])].sort();
  return `the group ${group.name} (now ${members.join(", ") || "empty"})`;
}

/** Makes the daemon serve its sockets, and lets Docker's group read the files that load a moved project. */
export async function admitUsers({ journal }: Session, wrapper: Wrapper): Promise<void> {
  const group = await dockerGroup(wrapper.dockerSocket);
  if (group !== undefined) {
    // These have only values that docker inspect has shown to the same users.
    const files = journal.state.projects.flatMap(({ remembered }) => [
      remembered.overrideFile ?? [],
      remembered.variablesFile ?? [],
    ]);
    for (const file of files.flat().filter(existsSync)) {
      await chown(file, -1, group.gid);
      await chmod(file, 0o640);
    }
  }

  if (wrapper.endpoint === "") return;
  const path = GUARD_ROUTE.slice("POST ".length);
  try {
    (
      await new Connection({ endpoints: [wrapper.endpoint] }).open({ method: "POST", path })
    ).resume();
  } catch (error) {
    // A daemon of an earlier release serves them once it is updated.
    if (!ClientError.is(error) || error.code !== "not-found") throw error;
  }
}
