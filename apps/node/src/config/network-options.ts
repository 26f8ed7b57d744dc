import * as v from "valibot";

const RANGE_HINT =
  "must be auto or an IPv4 network with a prefix of /8 to /20, such as 172.25.0.0/16";

/** Tells whether a text is a valid range for the container network. */
export function isRange(text: string): boolean {
  const [, address = "", prefix = ""] = /^([\d.]+)\/(\d\d?)$/.exec(text) ?? [];
  if (!v.is(v.pipe(v.string(), v.ipv4()), address) || +prefix < 8 || +prefix > 20) return false;
  const octets = address.split(".").map(Number);
  const isUnicast = octets[0] !== 0 && octets[0] !== 127 && octets[0]! < 224;
  return isUnicast && octets.reduce((sum, octet) => sum * 256 + octet) % 2 ** (32 - +prefix) === 0;
}

/** Settings for container networks. */
export const NETWORK_OPTIONS = {
  network: {
    schema: v.pipe(
      v.picklist(["true", "false"], "must be true or false"),
      v.transform((text) => text === "true"),
    ),
    default: "false",
    help: "manage links, routes and firewall rules for containers; init and join turn it on",
  },
  "network-range": {
    schema: v.pipe(
      v.string(),
      v.check((text) => text === "auto" || isRange(text), RANGE_HINT),
    ),
    default: "auto",
    help: "IPv4 range for the cluster's containers, such as 172.25.0.0/16; auto picks an unused one",
  },
  "network-backend": {
    schema: v.picklist(["auto", "wireguard", "vxlan"], "must be auto, wireguard or vxlan"),
    default: "auto",
    help: "tunnel between machines: wireguard, vxlan (unencrypted; set it on a manager), or auto for WireGuard unless a manager has vxlan",
  },
  "network-mtu": {
    schema: v.pipe(
      v.string(),
      v.check(
        (text) => text === "auto" || (/^\d+$/.test(text) && +text >= 576 && +text <= 65_000),
        "must be auto or a number of bytes from 576 to 65000",
      ),
    ),
    default: "auto",
    help: "MTU of the tunnel and the containers in bytes; auto is 80 less than the host's",
  },
} as const;
