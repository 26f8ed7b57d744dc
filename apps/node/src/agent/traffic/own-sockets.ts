import { readdir, readFile, readlink } from "node:fs/promises";

/** The most processes of one unit that are examined. */
const PROCESSES_MAX = 256;

/**
 * Returns the inodes of the sockets that a process and its descendants have open. In a pod and in the
 * host's network, only this tells a unit's sockets from those of its neighbours.
 */
export async function ownSockets(mainPid: number): Promise<Set<number>> {
  const inodes = new Set<number>();
  const pids = [mainPid];
  for (let index = 0; index < Math.min(pids.length, PROCESSES_MAX); index++) {
    const directory = `/proc/${pids[index]}`;
    for (const inode of await socketsOf(directory)) inodes.add(inode);
    pids.push(...(await childrenOf(directory)));
  }
  return inodes;
}

async function socketsOf(directory: string): Promise<number[]> {
  const targets = await readEach(`${directory}/fd`, (path) => readlink(path));
  return targets.flatMap((target) => /^socket:\[(\d+)\]$/.exec(target)?.[1] ?? []).map(Number);
}

async function childrenOf(directory: string): Promise<number[]> {
  const lists = await readEach(`${directory}/task`, (path) => readFile(`${path}/children`, "utf8"));
  return lists.flatMap((list) => list.match(/\d+/g) ?? []).map(Number);
}

/** Reads each entry of a directory. Processes, threads and descriptors may vanish at any time. */
async function readEach(
  directory: string,
  read: (path: string) => Promise<string>,
): Promise<string[]> {
  const texts: string[] = [];
  for (const name of await readdir(directory).catch(() => [])) {
    texts.push(await read(`${directory}/${name}`).catch(() => ""));
  }
  return texts;
}
