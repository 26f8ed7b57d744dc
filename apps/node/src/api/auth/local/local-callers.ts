import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { findHolders, isConfined } from "./socket-holders.js";
import { findSocket, type SocketEnd, type SocketOwner } from "./socket-table.js";

/** The process at the other end of a TCP connection within this host. */
export interface LocalCaller {
  /** It is root or the daemon's user, and is not sandboxed. */
  readonly trusted: boolean;
  /** Names it in errors. */
  readonly who: string;
}

interface Lookup {
  readonly client: SocketEnd;
  readonly server: SocketEnd;
  readonly resolve: (caller: LocalCaller) => void;
  readonly socket: Socket;
  attempts: number;
}

/** The kernel's table can skip a row while other sockets come and go. */
const ATTEMPTS_MAX = 3;
/** How many processes with recent connections are searched first. */
const RECENT_MAX = 4;
const UNKNOWN: LocalCaller = { trusted: false, who: "an unidentified local process" };

/** Returns an IPv4 address without the `::ffff:` that a dual-stack listener puts before it. */
export function plainAddress(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, "");
}

/**
 * Identifies local callers through /proc, without blocking the thread. One pass serves all
 * connections that are waiting, and only one pass runs at a time.
 */
export class LocalCallers {
  #waiting: Lookup[] = [];
  #isRunning = false;
  #recent: string[] = [];

  /** Never rejects: a caller that cannot be identified is not trusted. */
  identify(socket: Socket): Promise<LocalCaller> {
    const { remoteAddress, remotePort = 0, localAddress, localPort = 0 } = socket;
    if (remoteAddress === undefined || localAddress === undefined) return Promise.resolve(UNKNOWN);
    const client = { address: plainAddress(remoteAddress), port: remotePort };
    const server = { address: plainAddress(localAddress), port: localPort };
    return new Promise((resolve) => {
      this.#waiting.push({ client, server, resolve, socket, attempts: 0 });
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      const lookups = this.#waiting;
      this.#waiting = [];
      const callers = await this.#pass(lookups).catch(() => new Map<Lookup, LocalCaller>());
      for (const lookup of lookups) {
        const caller = callers.get(lookup);
        const retries = ++lookup.attempts < ATTEMPTS_MAX && !lookup.socket.destroyed;
        if (caller === undefined && retries) this.#waiting.push(lookup);
        else lookup.resolve(caller ?? UNKNOWN);
      }
    }
    this.#isRunning = false;
  }

  async #pass(lookups: readonly Lookup[]): Promise<Map<Lookup, LocalCaller>> {
    const ownUid = process.geteuid?.();
    const callers = new Map<Lookup, LocalCaller>();
    const inodes = new Map<Lookup, string>();
    for (const [lookup, owner] of await findOwners(lookups)) {
      // The uid alone does not tell the daemon's user from a sandbox or container with the same uid.
      // A daemon that is not root cannot inspect root's processes, and has no sandbox that runs as root.
      if (owner.uid === ownUid) inodes.set(lookup, owner.inode);
      else callers.set(lookup, { trusted: owner.uid === 0, who: `local user ${owner.uid}` });
    }
    const holders = await findHolders(inodes.values(), this.#recent);
    const verdicts = new Map<string, LocalCaller>();
    for (const pid of new Set(holders.values())) {
      const trusted = !(await isConfined(pid));
      verdicts.set(pid, { trusted, who: `a sandboxed process of local user ${ownUid}` });
    }
    this.#recent = [...new Set([...verdicts.keys(), ...this.#recent])].slice(0, RECENT_MAX);
    for (const [lookup, inode] of inodes) {
      const verdict = verdicts.get(holders.get(inode) ?? "");
      if (verdict !== undefined) callers.set(lookup, verdict);
    }
    return callers;
  }
}

/** Reading a table costs the kernel several milliseconds, so tcp6 is read only if tcp is not enough. */
async function findOwners(lookups: readonly Lookup[]): Promise<Map<Lookup, SocketOwner>> {
  const owners = new Map<Lookup, SocketOwner>();
  for (const name of ["tcp", "tcp6"]) {
    if (owners.size === lookups.length) break;
    const table = await readFile(`/proc/self/net/${name}`, "latin1").catch(() => "");
    for (const lookup of lookups) {
      const owner = owners.get(lookup) ?? findSocket(table, lookup.client, lookup.server);
      if (owner !== undefined) owners.set(lookup, owner);
    }
  }
  return owners;
}
