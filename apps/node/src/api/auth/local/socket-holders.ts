import { readdir, readFile, readlink } from "node:fs/promises";

/** Descriptors that are read at once. The thread pool also serves the store's disk writes. */
const AT_ONCE = 16;
const CAP_SYS_ADMIN = 1n << 21n;

/**
 * Finds a process that holds each socket, by inode. The `likely` processes are searched first, then
 * all others, newest first. Sockets of processes that the daemon cannot inspect are left out.
 */
export async function findHolders(
  inodes: Iterable<string>,
  likely: readonly string[],
): Promise<Map<string, string>> {
  const wanted = new Map([...inodes].map((inode) => [`socket:[${inode}]`, inode]));
  const holders = new Map<string, string>();
  const search = async (pids: readonly string[]): Promise<void> => {
    for (const pid of pids) {
      if (wanted.size === 0) return;
      const descriptors = await readdir(`/proc/${pid}/fd`).catch(() => []);
      descriptors.sort((a, b) => Number(a) - Number(b));
      while (descriptors.length > 0 && wanted.size > 0) {
        const batch = descriptors.splice(-AT_ONCE);
        const links = batch.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => ""));
        for (const link of await Promise.all(links)) {
          const inode = wanted.get(link);
          if (inode !== undefined) holders.set(inode, pid);
          wanted.delete(link);
        }
      }
    }
  };
  await search(likely);
  if (wanted.size === 0) return holders;
  const others = (await readdir("/proc")).filter(
    (pid) => /^\d+$/.test(pid) && !likely.includes(pid),
  );
  await search(others.sort((a, b) => Number(b) - Number(a)));
  return holders;
}

/**
 * Whether a process is more confined than the daemon: it is in another user namespace, or it lacks
 * CAP_SYS_ADMIN while the daemon has it. A process that has exited counts as confined.
 */
export async function isConfined(pid: string): Promise<boolean> {
  try {
    const [own, other] = await Promise.all([privilegesOf("self"), privilegesOf(pid)]);
    return own.userNamespace !== other.userNamespace || (own.isAdmin && !other.isAdmin);
  } catch {
    return true;
  }
}

async function privilegesOf(pid: string): Promise<{ userNamespace: string; isAdmin: boolean }> {
  const status = await readFile(`/proc/${pid}/status`, "latin1");
  const effective = BigInt(`0x${/^CapEff:\s+([0-9a-f]+)$/m.exec(status)?.[1] ?? 0}`);
  // The link is missing only if the kernel has no user namespaces, or if the process is gone.
  const userNamespace = await readlink(`/proc/${pid}/ns/user`).catch(() => "");
  return { userNamespace, isAdmin: (effective & CAP_SYS_ADMIN) !== 0n };
}
