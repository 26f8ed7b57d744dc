import { GATEWAY } from "../../bench/docker/registry.js";

/** The IPv6 address of the machine. */
export const MACHINE_IPV6 = "2001:db8::1";
/** The IPv6 address of the client outside the machine. */
export const CLIENT_IPV6 = "2001:db8::fe";

/** Returns the range by which an allow list would know an address. Each side picks its own addresses in it. */
export function rangeOf(printed: string): string {
  const address = printed.replace(/^\[(::ffff:)?|\]$/g, "");
  if (address === GATEWAY || address === CLIENT_IPV6) return "the client's address";
  if (/^172\.(1[6-9]|2\d|3[01])\./.test(address)) return "172.16.0.0/12";
  if (address.startsWith("fd")) return "fd00::/8";
  return address.replace(/\.\d+$/, ".0/24");
}
