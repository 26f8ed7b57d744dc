import { attachmentOf } from "@flotilla/units/internal";
import * as v from "valibot";
import { fields, type WorkerWrite } from "../../state/kinds/kind.js";
import { mayAttach } from "./attachment-policy.js";
import { attachmentFollowers, serviceAddressFollowers } from "./followers.js";
import { networksOf } from "./subnets/pins.js";

const ipv4 = v.pipe(v.string(), v.ipv4());
const cidr = v.pipe(
  v.string(),
  v.check((text) => v.is(ipv4, /^(.*)\/(?:[12]?\d|3[012])$/.exec(text)?.[1])),
);
const port = v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(65_535));
const backend = v.picklist(["vxlan", "wireguard"]);

/** The most addresses that a `networkPeer` record lists. */
export const PEER_ADDRESSES_MAX = 64;

const tunnel = { backend, vxlanChosenBy: v.exactOptional(v.string()) };

const networkSettings = v.union([
  fields({ range: cidr, ...tunnel }),
  // A widened range keeps its service addresses, which are then no longer at its end.
  fields({ widened: fields({ range: cidr, serviceRange: cidr }), ...tunnel }),
]);

const networkPeer = fields({
  /** The address at which other machines reach this machine's tunnel. */
  endpoint: ipv4,
  /** Base64. Absent if the machine cannot use WireGuard. */
  wireguardKey: v.exactOptional(v.pipe(v.string(), v.regex(/^[A-Za-z0-9+/]{43}=$/))),
  /** The machine has only wireguard-go, which is much slower than the kernel's. */
  wireguardUserspace: v.exactOptional(v.boolean()),
  /** The machine's `network-backend` option, unless it is `auto`. */
  requiredBackend: v.exactOptional(backend),
  /** The machine's `network-range` option, unless it is `auto`. */
  requiredRange: v.exactOptional(cidr),
  /** The host's own addresses. Containers cannot reach `controlPorts` on them. */
  addresses: v.pipe(v.array(ipv4), v.maxLength(PEER_ADDRESSES_MAX)),
  /** The TCP ports of the API and the store. */
  controlPorts: v.pipe(v.array(port), v.maxLength(16)),
  /** The networks that the host already has routes to. */
  routes: v.array(cidr),
  /** The networks in the host's other routing tables. A new range avoids them, but they refuse nothing. */
  policyRoutes: v.exactOptional(v.array(cidr)),
  /** The machine needs a subnet even if no unit joins a network. */
  needsSubnet: v.exactOptional(v.boolean()),
  /** Always true. A leader of 0.7.0 widens the range only if every record has it. */
  canWiden: v.exactOptional(v.boolean()),
});

const portRange = {
  host: port,
  container: port,
  count: port,
  protocol: v.picklist(["tcp", "udp"]),
};

const attachment = fields({
  address: ipv4,
  networks: v.array(
    fields({
      name: v.string(),
      aliases: v.array(v.string()),
      internal: v.boolean(),
      /** Its place in the network's own subnet, if that has one. */
      own: v.exactOptional(
        fields({
          address: ipv4,
          subnet: cidr,
          gateway: ipv4,
          driver: v.exactOptional(v.picklist(["macvlan", "ipvlan"])),
        }),
      ),
    }),
  ),
  /** Names that resolve to this container's own address. */
  names: v.array(v.string()),
  /** Additional service names that only this container sees. */
  links: v.array(fields({ service: v.string(), alias: v.string() })),
  /** Published ports. Each entry maps `count` consecutive ports. */
  ports: v.array(fields({ ip: v.exactOptional(ipv4), ...portRange })),
  /** The published ports on IPv6 addresses. */
  ipv6Ports: v.exactOptional(v.array(fields({ ip: v.exactOptional(v.string()), ...portRange }))),
  /** The container is active, passes its health checks and is not about to stop. */
  healthy: v.boolean(),
  /** It has replaced another and listens, but is still not healthy. It may need its clients for that. */
  listens: v.exactOptional(v.boolean()),
  /** The network that has its default route, if its unit has chosen one. */
  gatewayNetwork: v.exactOptional(v.string()),
  /** The networks that do not connect it with other containers. */
  isolatedOn: v.exactOptional(v.array(v.string())),
  /** It cannot connect to other hosts. */
  noOutbound: v.exactOptional(v.boolean()),
  /** It reaches only DNS and hosts outside the cluster. Such an attachment is not published. */
  outsideOnly: v.exactOptional(v.boolean()),
  /** It belongs to no unit of the cluster, so it is not published although it has networks. */
  localOnly: v.exactOptional(v.boolean()),
});

/** The value of an `attachment` record. */
export type AttachmentRecord = v.InferOutput<typeof attachment>;

function mayWriteAttachment(write: WorkerWrite<AttachmentRecord>): boolean {
  const { record, stored, model, content = "" } = write;
  const declared = attachmentOf(model);
  return mayAttach(
    record,
    stored,
    declared && { ...declared, networks: networksOf(model, content) },
  );
}

/** Record kinds for container networks. None has a lease, so all outlast a restart of flotillad. */
export const NETWORK_KINDS = {
  /** One record, named `cluster`. It exists once a unit has needed a network. */
  networkSettings: {
    folder: "network",
    schema: networkSettings,
    writer: "manager",
    followers: "all",
  },
  /** By machine ID. A machine keeps its subnet until it is removed from the cluster. */
  subnet: {
    folder: "subnets",
    schema: fields({ subnet: cidr }),
    writer: "manager",
    followers: "all",
  },
  /** By machine ID. */
  networkPeer: {
    folder: "network-peers",
    schema: networkPeer,
    writer: "machine",
    followers: "all",
  },
  /** By `UNIT/MACHINE`. Read them with `liveAttachments`, which skips those of dead machines. */
  attachment: {
    folder: "attachments",
    schema: attachment,
    writer: "machine",
    followers: attachmentFollowers,
    mayWrite: mayWriteAttachment,
  },
  /** By `NETWORK/ALIAS`, or by `unitAddressKey`. */
  serviceAddress: {
    folder: "service-addresses",
    schema: fields({
      address: ipv4,
      /** The names of a unit that should run. They resolve to its address between two containers too. */
      names: v.exactOptional(v.array(v.string())),
      /** The names of a Compose service's containers, also of stopped ones. Only its first alias has them. */
      containers: v.exactOptional(v.array(v.string())),
    }),
    writer: "manager",
    followers: serviceAddressFollowers,
  },
  /** A container's address in a network's own subnet. See `leaseKey`. */
  networkAddress: {
    folder: "network-addresses",
    schema: fields({ address: ipv4 }),
    writer: "manager",
    followers: serviceAddressFollowers,
  },
  /** By name: the networks that were created with a subnet. `pool` has options of Network=. */
  networkPool: {
    folder: "network-pools",
    schema: fields({ pool: v.string() }),
    writer: "manager",
    followers: "all",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof NETWORK_KINDS> {}
}
