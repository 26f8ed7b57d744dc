import { isIP } from "node:net";
import { ComposeError } from "../errors.js";

/** One container port in long syntax. */
export type PortEntry = {
  readonly host_ip: string | undefined;
  readonly target: number;
  readonly published: string | undefined;
  readonly protocol: string;
};

/** Expands `[[IP:]HOST:]CONTAINER[/PROTOCOL]` to one entry for each container port. */
export function parsePort(text: string): PortEntry[] {
  const invalid = (reason: string): ComposeError =>
    new ComposeError("invalid-value", `invalid port ${JSON.stringify(text)}: ${reason}`, {
      hint: 'write [[IP:]HOST:]CONTAINER[/udp], such as "8080:80" or "127.0.0.1:5000-5005:5000-5005"',
    });
  const range = (part: string): [number, number] => {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(part) ?? [];
    if (Number(first) <= Number(last) && Number(last) <= 65_535) {
      return [Number(first), Number(last)];
    }
    throw invalid(`"${part}" is not a port or an ascending range of ports up to 65535`);
  };

  const parts = text.split(":");
  const [container = "", suffix, ...extra] = parts.pop()!.split("/");
  const host = parts.pop() || undefined;
  const address = parts.join(":").replace(/^\[(.*)\]$/, "$1") || undefined;
  const protocol = suffix?.toLowerCase() || "tcp";
  if (address !== undefined && isIP(address) === 0) {
    throw invalid(`"${address}" is not an IP address`);
  }
  if (!["tcp", "udp", "sctp"].includes(protocol) || extra.length > 0) {
    throw invalid("the protocol must be tcp, udp or sctp");
  }
  const [first, last] = range(container);
  const [hostFirst, hostLast] = host === undefined ? [0, last - first] : range(host);
  if (first !== last && last - first !== hostLast - hostFirst) {
    throw invalid("the two ranges differ in length");
  }
  const published = (target: number): string =>
    first === last && hostFirst !== hostLast
      ? `${hostFirst}-${hostLast}`
      : String(hostFirst + target - first);
  // Docker Compose orders the ports of a range as strings.
  const targets = Array.from({ length: last - first + 1 }, (_, i) => first + i).sort();
  return targets.map((target) => ({
    host_ip: address,
    target,
    published: host && published(target),
    protocol,
  }));
}
