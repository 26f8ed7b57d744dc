import { isIPv4 } from "node:net";
import { endianness } from "node:os";

/** One end of a TCP connection. */
export interface SocketEnd {
  readonly address: string;
  readonly port: number;
}

/** The user who created a socket, and the socket's inode. */
export interface SocketOwner {
  readonly uid: number;
  readonly inode: string;
}

/**
 * Finds the socket from `client` to `server` in the text of /proc/net/tcp or /proc/net/tcp6
 * (proc(5)). A closed socket stays listed with uid 0 and inode 0; it has no owner.
 */
export function findSocket(
  tables: string,
  client: SocketEnd,
  server: SocketEnd,
): SocketOwner | undefined {
  const servers = spellings(server);
  for (const [i, from] of spellings(client).entries()) {
    const pair = `: ${from} ${servers[i]} `;
    for (let at = tables.indexOf(pair); at !== -1; at = tables.indexOf(pair, at + 1)) {
      const row = tables.slice(at + pair.length, tables.indexOf("\n", at));
      const [, , , , uid, , inode] = row.split(/ +/);
      if (inode !== undefined && inode !== "0") return { uid: Number(uid), inode };
    }
  }
  return undefined;
}

/** An IPv4 address is also listed in tcp6 if the client uses a dual-stack socket. */
function spellings({ address, port }: SocketEnd): string[] {
  const forms = isIPv4(address) ? [address, `::ffff:${address}`] : [address];
  const suffix = port.toString(16).padStart(4, "0");
  return forms.map((form) => {
    const bytes = isIPv4(form) ? Buffer.from(form.split(".").map(Number)) : ipv6Bytes(form);
    // The kernel prints each 32-bit word in the host's byte order.
    if (endianness() === "LE") bytes.swap32();
    return `${bytes.toString("hex")}:${suffix}`.toUpperCase();
  });
}

function ipv6Bytes(address: string): Buffer {
  // URL rewrites an embedded IPv4 address as two groups.
  const text = new URL(`http://[${address.replace(/%.*/, "")}]`).hostname.slice(1, -1);
  const [head = [], tail = []] = text.split("::").map((part) => part.split(":").filter(Boolean));
  const zeros = Array<string>(8 - head.length - tail.length).fill("0");
  const groups = [...head, ...zeros, ...tail];
  return Buffer.from(groups.map((group) => group.padStart(4, "0")).join(""), "hex");
}
