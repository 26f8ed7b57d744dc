import { isIP } from "node:net";
import {
  formatPath,
  get,
  itemsAt,
  list,
  type Node,
  nodeOf,
  type Scalar,
  scalar,
  textAt,
} from "../document/node.js";
import type { KeyPath } from "../model/project.js";
import { locating } from "../session.js";
import { parsePort } from "../syntax/port.js";
import {
  listOf,
  listOrMap,
  mapOf,
  object,
  oneOrMore,
  orNull,
  rewritten,
  settings,
  strings,
  textOrEmpty,
} from "./collections.js";
import { boolean, integer, integerIn, kept, string, stringOf, text } from "./scalars.js";
import { invalid, mismatch, type Shape } from "./shape.js";

const port = object(
  {
    name: string,
    mode: string,
    host_ip: stringOf((address, _, node, path) => {
      if (isIP(address) !== 0) return address;
      throw invalid(node, path, `is not an IP address: "${address}"`, "write one like 127.0.0.1");
    }),
    target: integerIn(0, 65_535),
    published: {
      // The type is kept for `portIdentity`.
      read: (node, path, scope) => (node.kind === "scalar" ? node : text.read(node, path, scope)),
      write: (node) => textAt(node),
    },
    protocol: string,
    app_protocol: string,
  },
  { required: ["target"], defaults: { mode: "ingress", protocol: "tcp" } },
);

/** As in Docker Compose, `published: 80` and `published: "80"` are different entries. */
function portIdentity(item: Node): string {
  return JSON.stringify([
    textAt(item, "host_ip") ?? "0.0.0.0",
    (get(item, "published") as Scalar | undefined)?.value,
    textAt(item, "target"),
    textAt(item, "protocol") ?? "tcp",
  ]);
}

export const ports: Shape = rewritten(listOf(port, portIdentity), (node, path, { session }) => {
  if (node.kind !== "list") return node;
  const items = node.items.flatMap((item, i) => {
    if (item.kind !== "scalar") return [item];
    const entries = locating(item.at, formatPath([...path, i]), () => parsePort(item.text));
    session.spend("values", entries.length * 5, item.at);
    return entries.map((entry) => nodeOf(entry, item.at));
  });
  return list(items, node.at);
});

export const serviceNetworks: Shape = listOrMap(
  mapOf(
    orNull(
      object({
        aliases: settings,
        driver_opts: mapOf(textOrEmpty),
        gw_priority: integer,
        interface_name: string,
        ipv4_address: string,
        ipv6_address: string,
        link_local_ips: settings,
        mac_address: string,
        priority: integer,
        use_service_name_alias: kept(boolean),
      }),
      null,
    ),
  ),
  ({ text: name, at }) => [name, scalar(null, at)],
);

/** Empty items are dropped, so that a variable can make a server optional. */
export const dnsServers: Shape = oneOrMore(
  rewritten(settings, (node) =>
    node.kind === "list"
      ? list(
          node.items.filter((item) => textAt(item) !== ""),
          node.at,
        )
      : node,
  ),
);

/** `extra_hosts`, as a sorted list of `HOST=ADDRESS`. */
export const extraHosts: Shape = {
  read(node, path, scope) {
    if (node.kind === "scalar") throw mismatch(node, path, "a list", 'write "- HOST=ADDRESS"');
    const hosts =
      node.kind === "list"
        ? itemsAt(strings.read(node, path, scope)).flatMap((item, i) =>
            splitHost(item, [...path, i]),
          )
        : [...node.entries].flatMap(([host, value]) =>
            itemsAt(oneOrMore(strings).read(value, [...path, host], scope)).map((item) =>
              hostEntry(host, textAt(item) ?? "", item),
            ),
          );
    return list(hosts.sort(byText), node.at);
  },
  merge(base, override) {
    const known = new Set(itemsAt(base).map((item) => textAt(item)));
    const added = itemsAt(override).filter((item) => !known.has(textAt(item)));
    return list([...itemsAt(base), ...added].sort(byText), override.at);
  },
  write: strings.write,
};

function splitHost(item: Node, path: KeyPath): Node[] {
  const entry = textAt(item) ?? "";
  const [, host, addresses] =
    (entry.includes("=") ? /^([^:=]+)=(.*)/ : /^([^:]+):(.*)/).exec(entry) ?? [];
  if (host === undefined || addresses === undefined) {
    throw invalid(item, path, `is not a host and an address: "${entry}"`, "write HOST=ADDRESS");
  }
  return addresses.split(",").map((address) => hostEntry(host, address, item));
}

function hostEntry(host: string, address: string, { at }: Node): Node {
  return scalar(`${host}=${address.replace(/^\[(.+)\]$/, "$1")}`, at);
}

function byText(a: Node, b: Node): number {
  return (a as Scalar).text < (b as Scalar).text ? -1 : 1;
}
