import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { join } from "node:path";

/** The timeout for an account lookup, which may query a server. */
const LOOKUP_TIMEOUT_MS = 30_000;

/** getent(1)'s exit code for an unknown key. */
const NOT_FOUND = 2;

/** A line of passwd(5). */
export interface UserEntry {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
  readonly home: string;
  readonly shell: string;
}

/** Finds a user of the machine by name or number, or one of the /etc/passwd below `root`. */
export async function findUser(user: string, root?: string): Promise<UserEntry | undefined> {
  const line = await findLine("passwd", user, root);
  if (line === undefined) return undefined;
  const [name = "", , uid, gid, , home, shell] = line.split(":");
  return {
    name,
    uid: Number(uid),
    gid: Number(gid),
    home: home || "/",
    shell: shell || "/bin/sh",
  };
}

/** Finds the number of a group of the machine by name or number. */
export async function findGroup(group: string, root?: string): Promise<number | undefined> {
  if (/^\d+$/.test(group)) return Number(group);
  const line = await findLine("group", group, root);
  return line === undefined ? undefined : Number(line.split(":")[2]);
}

/** Tries the local files first: they are fast, and have most service accounts. */
async function findLine(
  database: "passwd" | "group",
  key: string,
  root?: string,
): Promise<string | undefined> {
  const text = await readFile(join(root ?? "/", "etc", database), "utf8").catch(() => "");
  const found = text.split("\n").find((line) => {
    const [name, , id] = line.split(":");
    return name === key || id === key;
  });
  return found ?? (root === undefined ? lookUpInNss(database, key) : undefined);
}

/**
 * Looks up an account through nsswitch.conf(5), such as in LDAP, as the runtime does when it starts
 * a process. This can be slow, so it runs in a subprocess. Rejects if the lookup fails.
 */
function lookUpInNss(database: string, key: string): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    execFile("getent", [database, key], { timeout: LOOKUP_TIMEOUT_MS }, (error, answer) => {
      if (!error) resolve(answer.trimEnd());
      else if (error.code === NOT_FOUND) resolve(undefined);
      else reject(new Error(`Cannot look up ${key}: ${error.message}`, { cause: error }));
    });
  });
}
