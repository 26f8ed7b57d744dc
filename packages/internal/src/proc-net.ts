// Reads the tables of /proc/net (proc_net(5)), as a little-endian machine prints them.

/** The two ends, the state ESTABLISHED and the inode. In tcp6, an IPv4 address has a prefix. */
const CONNECTION =
  /^ *\d+: (?:0{16}FFFF0000)?(\w{8}:\w{4}) (?:0{16}FFFF0000)?(\w{8}:\w{4}) 01(?: +\S+){5} +(\d+)/gm;

/** An established TCP connection over IPv4. Its ends are written as `ADDRESS:PORT`. */
export interface TcpConnection {
  readonly local: string;
  readonly remote: string;
  readonly inode: string;
}

/** Returns the connections in the text of /proc/net/tcp and /proc/net/tcp6. */
export function tcpConnections(tables: string): TcpConnection[] {
  return [...tables.matchAll(CONNECTION)].map(([, local = "", remote = "", inode = ""]) => ({
    local: socketEnd(local),
    remote: socketEnd(remote),
    inode,
  }));
}

function socketEnd(hex: string): string {
  const [address = "", port = ""] = hex.split(":");
  return `${Buffer.from(address, "hex").reverse().join(".")}:${Number.parseInt(port, 16)}`;
}

/**
 * Returns the MAC address that the text of /proc/net/arp has for an IP address. It is all zeros if no
 * host has answered, and undefined if the machine has not looked for the address on one of its links.
 */
export function neighbourOf(table: string, ip: string): string | undefined {
  const rows = table.split("\n").map((line) => line.split(/ +/));
  return rows.find(([address]) => address === ip)?.[3];
}
