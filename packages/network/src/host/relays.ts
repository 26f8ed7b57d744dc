import { existsSync, readFileSync } from "node:fs";
import { isIPv6 } from "node:net";
import { NetworkError } from "../errors.js";
import { vethName } from "../names.js";
import { checkPorts, type PublishedPorts } from "../state.js";
import type { Run } from "./commands.js";
import RELAY_SCRIPT from "./relay.pl?raw";

/** The numbers of sendmsg(2), recvmsg(2) and splice(2). All newer architectures have those of arm64. */
const SYSTEM_CALLS = process.arch === "x64" ? ["46", "47", "275"] : ["211", "212", "76"];
const RELAY_COMMAND = ["perl", "-e", RELAY_SCRIPT, ...SYSTEM_CALLS];

/** Serves a connected container's ports over IPv6, until its link is removed. */
export async function relayPorts(
  run: Run,
  address: string,
  ports: readonly PublishedPorts[],
): Promise<void> {
  const ranges = ports.map((one) => {
    const { ip = "::", protocol, host, container, count } = one;
    checkPorts(one);
    if (!isIPv6(ip)) throw new NetworkError("invalid-argument", `${ip} is not an IPv6 address`);
    return [protocol, ip, host, container, count].join();
  });
  await run([...RELAY_COMMAND, vethName(address), address, ...ranges]).catch((cause: Error) => {
    throw new NetworkError("command-failed", cause.message.replace(/^perl failed: /, ""), {
      hint: "choose another port or address, or publish on 0.0.0.0 to serve only IPv4",
      cause,
    });
  });
}

/**
 * Returns those of these container addresses that have no IPv6 relay in this process's network
 * namespace. It runs no program. A kernel without IPv6 needs no relays.
 */
export function withoutRelay(addresses: readonly string[]): string[] {
  if (addresses.length === 0 || !existsSync("/proc/net/tcp6")) return [];
  const sockets = readFileSync("/proc/net/unix", "latin1");
  return addresses.filter((address) => !sockets.includes(` @flotilla-relay/${address}/`));
}
