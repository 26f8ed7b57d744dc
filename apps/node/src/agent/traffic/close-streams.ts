import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { ownSockets } from "./own-sockets.js";
import { hasClientsAt } from "./tcp-sockets.js";
import type { UnitPorts } from "./unit-ports.js";

/** An open connection, as `ss` prints it. */
interface Stream {
  readonly local: string;
  readonly peer: string;
  readonly inode: number;
}

/** The states in which a server may still be writing a response. */
const OPEN = ["state", "established", "state", "close-wait"];
const LOOPBACK = /^(?:127\.|::1$)/;
/** The kernel limits a filter to 64 KiB. */
const STREAMS_PER_FILTER = 200;

/**
 * Aborts the connections that a unit has accepted through its routes and published ports, and returns their
 * number. Both ends get an error. `isContainer` tells the addresses of other containers, whose connections
 * to a published port stay open, because they may carry a database's transactions.
 */
export async function closeStreams(
  ports: UnitPorts,
  isContainer: (address: string) => boolean,
): Promise<number> {
  const { pid, namespace, routed, published } = ports;
  if (!(await hasClientsAt(pid, [...routed, ...published]))) return 0;

  const isFromOutside = ({ local, peer }: Stream): boolean => {
    const [port, address] = [portOf(local), addressOf(peer)];
    // In the host's network, ingress itself may use loopback.
    if (namespace !== "host" && LOOPBACK.test(address)) return false;
    return routed.includes(port) || (published.includes(port) && !isContainer(address));
  };
  const outside = (await streamsOf(pid)).filter(isFromOutside);
  const own = namespace === "own" ? undefined : await ownSockets(pid);
  const streams = outside.filter(({ inode }) => own?.has(inode) ?? true);

  for (let first = 0; first < streams.length; first += STREAMS_PER_FILTER) {
    const filter = streams
      .slice(first, first + STREAMS_PER_FILTER)
      .map(({ local, peer }) => `( src ${local} and dst ${peer} )`);
    await runSs(pid, ["--kill", ...OPEN, filter.join(" or ")]);
  }
  return streams.length;
}

async function streamsOf(pid: number): Promise<Stream[]> {
  const listing = await runSs(pid, ["--extended", ...OPEN]);
  const lines = listing.matchAll(/^\S+ +\d+ +\d+ +(\S+) +(\S+) .*?\bino:(\d+)/gm);
  return [...lines].map(([, local = "", peer = "", inode]) => ({
    local,
    peer,
    inode: Number(inode),
  }));
}

async function runSs(pid: number, args: readonly string[]): Promise<string> {
  const limits = { timeout: 5_000, maxBuffer: 32 * 2 ** 20 };
  const command = [`-t${pid}`, "-n", "ss", "-HOtn", ...args];
  return (await promisify(execFile)("nsenter", command, limits)).stdout;
}

function portOf(endpoint: string): number {
  return Number(endpoint.slice(endpoint.lastIndexOf(":") + 1));
}

/** A socket that listens on IPv6 shows its IPv4 clients as `[::ffff:10.0.0.1]:80`. */
function addressOf(endpoint: string): string {
  return endpoint.slice(0, endpoint.lastIndexOf(":")).replace(/^\[(?:::ffff:)?|\]$/g, "");
}
