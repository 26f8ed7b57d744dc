import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { Sandbox } from "../runtime.js";

/** Rounds that kill only processes without children, and later rounds that kill all. */
const LEAF_ROUNDS = 8;
const FINAL_ROUNDS = 4;
/** The time that a parent has to reap its killed children. */
const REAP_MS = 20;

interface Member {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
}

/**
 * Kills a process of a sandbox, its descendants and the rest of its session. Children die before
 * their parents, which reap them: an orphan would stay a zombie below a container's PID 1 that
 * does not wait for it.
 */
export async function killTree(
  sandbox: Pick<Sandbox, "pids" | "signal">,
  root: number,
): Promise<void> {
  const first = await memberOf(root);
  if (first === undefined) return;
  // The helper starts each process in a new session.
  const sessions = new Set([first.session]);
  for (let round = 0; round < LEAF_ROUNDS + FINAL_ROUNDS; round++) {
    const members = await Promise.all((await sandbox.pids()).map(memberOf));
    const tree = treeOf(
      members.filter((member) => member !== undefined),
      sessions,
    );
    if (tree.length === 0) return;
    const parents = new Set(round < LEAF_ROUNDS ? tree.map(({ parent }) => parent) : []);
    const victims = tree.filter(({ pid }) => !parents.has(pid));
    // Any of them may have exited since.
    await Promise.allSettled(victims.map(({ pid }) => sandbox.signal(pid, "SIGKILL")));
    await delay(REAP_MS);
  }
}

/** Returns the members of the sessions, to which it adds those that their descendants have begun. */
function treeOf(members: readonly Member[], sessions: Set<number>): Member[] {
  const sessionOf = new Map(members.map(({ pid, session }) => [pid, session]));
  for (let known = 0; known < sessions.size;) {
    known = sessions.size;
    for (const { parent, session } of members) {
      if (sessions.has(sessionOf.get(parent) ?? -1)) sessions.add(session);
    }
  }
  return members.filter(({ session }) => sessions.has(session));
}

async function memberOf(pid: number): Promise<Member | undefined> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => undefined);
  // The name, in parentheses, may contain anything.
  const [, parent, , session] = stat?.slice(stat.lastIndexOf(")") + 2).split(" ") ?? [];
  return stat === undefined ? undefined : { pid, parent: Number(parent), session: Number(session) };
}
