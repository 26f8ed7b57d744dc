// Finds the ports of a container on the host's network, which no setting names.
import { readdir, readlink } from "node:fs/promises";
import { SocketAddress } from "node:net";
import { endianness } from "node:os";
import { familyOf, listProcesses, readIfPresent } from "./processes.js";

/** A socket that waits for clients. */
export interface Listener {
  readonly protocol: "tcp" | "udp";
  readonly address: string;
  readonly port: number;
}

/** The kernel's socket tables, each with the state of a socket that waits for clients. */
const TABLES = [
  { file: "tcp", protocol: "tcp", waiting: "0A" },
  { file: "tcp6", protocol: "tcp", waiting: "0A" },
  { file: "udp", protocol: "udp", waiting: "07" },
  { file: "udp6", protocol: "udp", waiting: "07" },
] as const;

/** Returns the listeners of a process and its descendants. Those of `docker exec` are not among them. */
export async function listenersOf(pid: number): Promise<Listener[]> {
  const family = familyOf(pid, await listProcesses());
  const links = await Promise.all(family.map((member) => openFiles(member.pid)));
  const open = new Set(links.flat());

  const listeners: Listener[] = [];
  for (const { file, protocol, waiting } of TABLES) {
    const [, ...rows] = (await readIfPresent(`/proc/${pid}/net/${file}`)).split("\n");
    for (const row of rows) {
      const fields = row.trim().split(/\s+/);
      const [, local = "", , state] = fields;
      if (state !== waiting || !open.has(`socket:[${fields[9]}]`)) continue;
      const [address = "", port = ""] = local.split(":");
      listeners.push({ protocol, address: parseAddress(address), port: Number.parseInt(port, 16) });
    }
  }
  return listeners;
}

/** Returns a test for the ports that the kernel gives to programs which ask for any. */
export async function ephemeralPorts(): Promise<(port: number) => boolean> {
  const range = await readIfPresent("/proc/sys/net/ipv4/ip_local_port_range");
  const [first = 0, last = 0] = range.trim().split(/\s+/).map(Number);
  return (port) => port >= first && port <= last;
}

/** A process may exit or close a file at any time. */
async function openFiles(pid: number): Promise<string[]> {
  const descriptors = await readdir(`/proc/${pid}/fd`).catch(() => []);
  return Promise.all(descriptors.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => "")));
}

/** The kernel prints an address as 32-bit words in the processor's byte order. */
function parseAddress(hex: string): string {
  const bytes = Buffer.from(hex, "hex");
  if (endianness() === "LE") bytes.swap32();
  if (bytes.length === 4) return bytes.join(".");
  const full = bytes.toString("hex").replace(/.{4}(?!$)/g, "$&:");
  return new SocketAddress({ address: full, family: "ipv6" }).address.replace(
    /^::ffff:(?=.*\.)/,
    "",
  );
}
