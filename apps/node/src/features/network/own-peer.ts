import { lookup } from "node:dns/promises";
import { isIPv4 } from "node:net";
import { join } from "node:path";
import { detectWireguard, type HostState, type Observed } from "@flotilla/network";
import {
  foreignRoutes,
  generateWireguardKey,
  wireguardPublicKey,
} from "@flotilla/network/internal";
import * as v from "valibot";
import { parseAddress } from "../../address.js";
import type { Config } from "../../config/options.js";
import { readJsonFile, writeJsonFile } from "../../pki/files.js";
import type { Records } from "../../state/records.js";
import { PEER_ADDRESSES_MAX } from "./records.js";

/** This machine's WireGuard identity. */
export interface Wireguard {
  readonly privateKey: string;
  readonly isUserspace: boolean;
}

const ROUTES_MAX = 512;
const LISTENERS = [
  "listen-api",
  "listen-peer",
  "listen-client",
  "advertise-api",
  "advertise-client",
] as const;

/** Returns undefined if the machine cannot use WireGuard. The key is created once and never leaves it. */
export async function loadWireguard(directory: string): Promise<Wireguard | undefined> {
  const implementation = await detectWireguard();
  if (implementation === undefined) return undefined;
  const file = join(directory, "wireguard.json");
  const saved = readJsonFile(file, v.object({ privateKey: v.string() }));
  const privateKey = saved?.privateKey ?? generateWireguardKey();
  if (saved === undefined) writeJsonFile(file, { privateKey });
  return { privateKey, isUserspace: implementation !== "kernel" };
}

/** Returns the record by which this machine describes itself to the others. */
export function peerRecord(
  config: Config,
  observed: Observed,
  wireguard: Wireguard | undefined,
  boundPorts: readonly number[],
): Records["networkPeer"] {
  const { "network-backend": backend, "network-range": range } = config;
  const addresses = observed.links
    .filter(({ name }) => !name.startsWith("flotilla"))
    .flatMap((link) => link.addresses)
    .filter((address) => !address.startsWith("127."));
  const listeners = LISTENERS.flatMap((option) => config[option] || []);
  const ports = [...listeners, ...storeAddresses(config)].map((text) => parseAddress(text).port);
  const policyRoutes = foreignNetworks(policyTablesOf(observed));
  return {
    endpoint: config["public-ip"],
    ...(wireguard && { wireguardKey: wireguardPublicKey(wireguard.privateKey) }),
    ...(wireguard?.isUserspace && { wireguardUserspace: true }),
    ...(backend !== "auto" && { requiredBackend: backend }),
    ...(range !== "auto" && { requiredRange: range }),
    canWiden: true,
    addresses: [...new Set(addresses)].slice(0, PEER_ADDRESSES_MAX),
    controlPorts: [...new Set([...boundPorts, ...ports])].filter((port) => port > 0).slice(0, 16),
    routes: foreignNetworks(observed),
    ...(policyRoutes.length > 0 && { policyRoutes }),
  };
}

/** Returns a host as if it had only the routes of its other tables. */
export function policyTablesOf({ policyRoutes = [] }: Observed): Observed {
  return { links: [], routes: policyRoutes, namespaces: [] };
}

function foreignNetworks(observed: Observed): string[] {
  const destinations = foreignRoutes(observed).map((route) => route.destination);
  return [...new Set(destinations)].slice(0, ROUTES_MAX);
}

/** Returns the IPv4 listeners of the store that this machine connects to. Rejects if a name does not resolve. */
export async function storeEndpoints(config: Config): Promise<HostState["protectedEndpoints"]> {
  const found = storeAddresses(config).map(async (text) => {
    const { host, port } = parseAddress(text);
    const all = await lookup(host, { all: true });
    return all.filter(({ address }) => isIPv4(address)).map(({ address }) => ({ address, port }));
  });
  return (await Promise.all(found)).flat();
}

function storeAddresses({ store }: Config): string[] {
  return store === "embedded" ? [] : store.replace(/^etcds?:\/\//, "").split(",");
}
