// Reads the TCP sockets of a process's network namespace. One that has exited has none.
// For a listing, the kernel walks the socket table of the whole host, which takes milliseconds.
// So frequent callers first read the namespace's counters.
import { readFile } from "node:fs/promises";

/** The local address, the local port, the state and the inode in a line of /proc/net/tcp. */
const SOCKET = /^ *\d+: (\w+):(\w+) \S+ (\w+)(?: +\S+){5} +(\d+)/gm;
const LISTEN = "0A";
/** ESTABLISHED, and CLOSE_WAIT, in which the client may still wait for its response. */
const OPEN = ["01", "08"];
/** 127.0.0.0/8, also mapped to IPv6, and ::1. Each group of four bytes is little-endian. */
const LOOPBACK = /^(?:0{16}FFFF0000)?\w{6}7F$|^0{24}01000000$/;
/** From here on, ports are mostly picked by the kernel, and differ at each start. */
const EPHEMERAL_PORT_MIN = 32_768;

/** A TCP socket, with its local port. */
export interface TcpSocket {
  readonly port: number;
  readonly state: string;
  readonly isLoopback: boolean;
  readonly inode: number;
}

/** Tells whether a program has probably chosen a port itself. */
export function isFixedPort(port: number): boolean {
  return port < EPHEMERAL_PORT_MIN;
}

/** Counts the connections that were accepted so far. */
export async function acceptedConnections(pid: number): Promise<number> {
  return await tcpCounter(pid, "PassiveOpens");
}

/** Tells whether a connection to a listening port is open. */
export async function hasClients(pid: number): Promise<boolean> {
  if ((await tcpCounter(pid, "CurrEstab")) === 0) return false;
  const sockets = await socketsOf(pid);
  const listening = new Set(sockets.flatMap(({ port, state }) => (state === LISTEN ? port : [])));
  return sockets.some(({ port, state }) => OPEN.includes(state) && listening.has(port));
}

/** Tells whether a connection to one of these ports is open, even if its listener has closed. */
export async function hasClientsAt(pid: number, ports: readonly number[]): Promise<boolean> {
  return (await socketsOf(pid)).some(
    ({ port, state }) => OPEN.includes(state) && ports.includes(port),
  );
}

/** Returns the listening ports in ascending order. Those on loopback count only with `withLoopback`. */
export async function listeningPorts(
  pid: number,
  { withLoopback = false }: { readonly withLoopback?: boolean } = {},
): Promise<number[]> {
  const all = await listenersOf(pid);
  const listeners = all.filter(({ isLoopback }) => withLoopback || !isLoopback);
  return [...new Set(listeners.map(({ port }) => port))].sort((a, b) => a - b);
}

/**
 * Tells from the counters alone whether there is a socket that is not connected, such as a listener.
 * A connection that closes meanwhile can hide one, so this suits only callers that ask again.
 */
export async function mayListen(pid: number): Promise<boolean> {
  const connected = await tcpCounter(pid, "CurrEstab");
  const all = (await socketsInUse(pid, "sockstat")) + (await socketsInUse(pid, "sockstat6"));
  return all > connected;
}

/** Returns the listening sockets. */
export async function listenersOf(pid: number): Promise<TcpSocket[]> {
  return (await socketsOf(pid)).filter(({ state }) => state === LISTEN);
}

async function socketsOf(pid: number): Promise<TcpSocket[]> {
  const text = `${await read(pid, "tcp")}${await read(pid, "tcp6")}`;
  return [...text.matchAll(SOCKET)].map(([, address = "", port = "", state = "", inode]) => ({
    port: Number.parseInt(port, 16),
    state,
    isLoopback: LOOPBACK.test(address),
    inode: Number(inode),
  }));
}

async function tcpCounter(pid: number, name: string): Promise<number> {
  const lines = (await read(pid, "snmp")).match(/^Tcp:.*/gm) ?? [];
  const [names = [], values = []] = lines.map((line) => line.split(" "));
  return Number(values[names.indexOf(name)] ?? 0);
}

async function socketsInUse(pid: number, file: "sockstat" | "sockstat6"): Promise<number> {
  const [, count = 0] = /^TCP6?: inuse (\d+)/m.exec(await read(pid, file)) ?? [];
  return Number(count);
}

function read(pid: number, file: string): Promise<string> {
  return readFile(`/proc/${pid}/net/${file}`, "utf8").catch(() => "");
}
