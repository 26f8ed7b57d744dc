import type { MachineRole } from "@flotilla/client";
import * as v from "valibot";
import { OPTIONS } from "../config/options.js";
import type { StoreAccess } from "./store-access.js";
import type { CaRotation } from "./succession.js";

/** Returns the CA certificate. A joining machine compares it with the fingerprint in its token. */
export const CA_ROUTE = "GET /flotilla/v1/local/ca";
/** Admits a machine. The join token authenticates the request. */
export const JOIN_ROUTE = "POST /flotilla/v1/local/join";
/**
 * Returns a machine's role and renews its certificate. The key of the TLS client authenticates the
 * request, so the certificate may have expired.
 */
export const CHECK_IN_ROUTE = "POST /flotilla/v1/local/check-in";
/**
 * Returns the IDs of the stores that this manager has replaced with `--force-new-cluster`. It needs no
 * authentication, because the machine that asks may have been removed.
 */
export const FORMER_STORES_ROUTE = "GET /flotilla/v1/local/former-stores";

/** Returns the CAs of the last rotations, each signed by its predecessor; 404 before the first. */
export const SUCCESSION_ROUTE = "GET /flotilla/v1/local/ca-succession";
/** Brings a machine to the current CA. It is authenticated as a check-in is, and needs no quorum. */
export const CATCH_UP_ROUTE = "POST /flotilla/v1/local/ca-catch-up";

/** The response of {@link CATCH_UP_ROUTE}. */
export interface CatchUpResponse {
  readonly rotation: CaRotation;
  /** Present if the machine's certificate is from another CA than the one that signs now. */
  readonly certificate?: string;
  /** For managers only. */
  readonly caKey?: string;
}

/** Where other machines reach a machine. A worker opens the store's ports when it is promoted. */
export interface MachineAddresses {
  readonly ip: string;
  readonly api: string;
  readonly peerUrl: string;
  readonly clientUrl: string;
}

/** Where a manager is reached. */
export type ManagerAddresses = Pick<MachineAddresses, "api" | "clientUrl">;

/** The body of a request to {@link JOIN_ROUTE}. */
export interface JoinRequest {
  readonly tokenId: string;
  readonly secret: string;
  readonly machineId: string;
  readonly name: string;
  /** The name is only the host name, so the cluster may append a number to make it unique. */
  readonly mayRename: boolean;
  /** SPKI, PEM. */
  readonly publicKey: string;
  readonly addresses: MachineAddresses;
  /** Always true. Without it, a manager of 0.7.0 on an external etcd refuses the machine. */
  readonly canUseEtcd?: boolean;
  /** Absent if the machine has container networks off. */
  readonly tunnel?: JoinTunnel;
}

/** A new machine's support for the tunnel between machines. */
export interface JoinTunnel {
  /** Its `network-backend` option, unless that is `auto`. */
  readonly option?: "wireguard" | "vxlan" | undefined;
  /** Absent if it cannot use WireGuard. */
  readonly wireguard?: "kernel" | "wireguard-go" | undefined;
}

/** The response of {@link JOIN_ROUTE}. It never has the CA key: the caller has not proved its key yet. */
export interface JoinResponse {
  readonly name: string;
  readonly role: MachineRole;
  readonly certificate: string;
  readonly managers: readonly ManagerAddresses[];
  /** Options that all machines of the cluster share, including `cluster-id`. */
  readonly options: Readonly<Record<string, string>>;
  /** Present if the cluster runs on an external etcd. */
  readonly storeAccess?: StoreAccess;
}

/** The body of a request to {@link CHECK_IN_ROUTE}. */
export interface CheckInRequest {
  readonly addresses: MachineAddresses;
  /** Requests a new certificate. One is also issued if the role or the addresses have changed. */
  readonly renew: boolean;
}

/** The response of {@link CHECK_IN_ROUTE}. */
export interface CheckInResponse {
  readonly role: MachineRole;
  readonly certificate?: string;
  /** For managers only. */
  readonly caKey?: string;
  readonly managers: readonly ManagerAddresses[];
  /** The client URL of the manager that answered. */
  readonly answeredAt: string;
  /** The machine's part in the store, if it has one. */
  readonly store?: "voter" | "learner";
  /** Present if the cluster runs on an external etcd. */
  readonly storeAccess?: StoreAccess;
}

const url = v.pipe(
  v.string(),
  v.regex(
    /^https:\/\/(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9.-]{1,253}):\d{1,5}$/,
    "must be https://HOST:PORT",
  ),
  v.check((text) => URL.canParse(text), "must be https://HOST:PORT"),
);

/** Validates {@link MachineAddresses}. */
export const AddressesSchema: v.GenericSchema<unknown, MachineAddresses> = v.object({
  ip: v.pipe(v.string(), v.ip("must be an IP address")),
  api: url,
  peerUrl: url,
  clientUrl: url,
});

/** Validates a {@link JoinRequest}. */
export const JoinRequestSchema: v.GenericSchema<unknown, JoinRequest> = v.object({
  tokenId: v.pipe(v.string(), v.regex(/^[0-9a-f]{8}$/)),
  secret: v.pipe(v.string(), v.maxLength(64)),
  machineId: v.pipe(v.string(), v.regex(/^[0-9a-f]{32}$/, "must be 32 hex digits")),
  name: OPTIONS.name.schema,
  mayRename: v.boolean(),
  publicKey: v.pipe(v.string(), v.maxLength(1_024)),
  canUseEtcd: v.exactOptional(v.boolean()),
  tunnel: v.exactOptional(
    v.object({
      option: v.optional(v.picklist(["wireguard", "vxlan"])),
      wireguard: v.optional(v.picklist(["kernel", "wireguard-go"])),
    }),
  ),
  addresses: AddressesSchema,
});

/** Validates a {@link CheckInRequest}. */
export const CheckInRequestSchema: v.GenericSchema<unknown, CheckInRequest> = v.object({
  addresses: AddressesSchema,
  renew: v.boolean(),
});

/** Returns the host of a URL, without the brackets of an IPv6 address. */
export function hostOf(address: string): string {
  return new URL(address).hostname.replace(/^\[(.*)\]$/, "$1");
}

/** Returns the hosts that a machine's certificate names. Loopback is included for SSH tunnels. */
export function certificateHosts(addresses: MachineAddresses): string[] {
  return [...hostsOf(addresses), "127.0.0.1"];
}

/** Returns the hosts at which a machine is reached. */
export function hostsOf({ ip, api, peerUrl, clientUrl }: MachineAddresses): string[] {
  return [...new Set([ip, ...[api, peerUrl, clientUrl].map(hostOf)])];
}

/** Whether two machines have the same addresses. */
export function isSameAddresses(a: MachineAddresses, b: MachineAddresses): boolean {
  return a.ip === b.ip && a.api === b.api && a.peerUrl === b.peerUrl && a.clientUrl === b.clientUrl;
}
