import type { Logger } from "pino";
import { isLoopback, parseAddress } from "../../address.js";
import { readLastState } from "../../agent/offline/last-state.js";
import type { Config } from "../../config/options.js";
import { registryKeys } from "../../state/keys.js";
import type { Records } from "../../state/records.js";
import { hasAddress, routedAddress } from "../setup/network.js";
import { readSavedSetup, type SavedSetup, writeSavedSetup } from "../setup/saved-setup.js";

const LOOPBACK = "127.0.0.1";

const PRIVATE = /^(?:10\.|172\.(?:1[6-9]|2\d|3[01])\.|192\.168\.)/;
/** 100.64.0.0/10, which Tailscale uses. */
const SHARED = /^100\.(?:6[4-9]|[7-9]\d|1[01]\d|12[0-7])\./;

/**
 * Returns the address for a cluster's only machine that lacks the one that it was set up with. The API
 * must not move from a private network or a VPN to a more public one, so it then stays on loopback.
 */
export function replacementFor(lost: string, routed: string | undefined): string {
  const isAlike = (kind: RegExp): boolean => kind.test(lost) === kind.test(routed ?? "");
  return routed !== undefined && !lost.includes(":") && [PRIVATE, SHARED].every(isAlike)
    ? routed
    : LOOPBACK;
}

/** The members of a cluster, by machine ID. */
type Members = Iterable<readonly [string, { readonly value: Records["member"] }]>;

/**
 * Tells whether a machine is the cluster's only one, apart from distant ones. Those take over none of its
 * units, so it must run them even if the distant machines lose it until they are added again.
 */
export function isAloneAtSite(members: Members, machineId: string): boolean {
  const near = [...members].filter(([, { value }]) => !value.removed && !value.distant);
  return near.length === 1 && near[0]?.[0] === machineId;
}

/** Returns undefined if the machine has the right address, or if a flag or a file has chosen it. */
async function nextAddress(
  config: Config,
  saved: SavedSetup | undefined,
): Promise<string | undefined> {
  const chosen = saved?.options["public-ip"];
  if (chosen === undefined) return undefined;
  const current = saved?.currentAddress ?? chosen;
  const { host } = parseAddress(config["listen-api"]);
  if (config["public-ip"] !== current || host !== current) return undefined;
  const next = (await hasAddress(chosen)) ? chosen : replacementFor(chosen, routedAddress());
  const isKept = next === LOOPBACK && (await hasAddress(current));
  return next === current || isKept ? undefined : next;
}

/** Tells whether the only machine of a cluster should restart its node at another address. */
export async function hasBetterAddress(config: Config): Promise<boolean> {
  const next = await nextAddress(config, readSavedSetup(config["data-dir"]));
  return next !== undefined && !isLoopback(next);
}

/**
 * Tells whether the API has followed the machine to another network address. No context has that one, so
 * the machine's own users then need the API on loopback.
 */
export function hasMoved(config: Config): boolean {
  const { host } = parseAddress(config["listen-api"]);
  return host === readSavedSetup(config["data-dir"])?.currentAddress && !isLoopback(host);
}

/**
 * Gives the only machine of a cluster the address that it has now, as after a new lease of DHCP. It
 * returns to the address of its set-up whenever it has that. Other machines would lose one that moved.
 */
export async function followAddress(config: Config, machineId: string, log: Logger): Promise<void> {
  const directory = config["data-dir"];
  const saved = readSavedSetup(directory);
  const next = await nextAddress(config, saved);
  if (saved === undefined || next === undefined) return;
  if (!isAloneAtSite(await lastMembers(config, log), machineId)) return;
  const { currentAddress: _, ...setup } = saved;
  const isOriginal = next === setup.options["public-ip"];
  writeSavedSetup(directory, isOriginal ? setup : { ...setup, currentAddress: next });
  const hint = "on other computers, run flotilla context set NAME --endpoint with the new address";
  log.warn({ from: config["public-ip"], to: next, hint }, "this machine has another address");
}

async function lastMembers(config: Config, log: Logger): Promise<Members> {
  const prefix = registryKeys(config["key-prefix"]).of("member", "");
  const records = (await readLastState(config["data-dir"], log)) ?? [];
  return records
    .filter(({ key }) => key.startsWith(prefix))
    .map(({ key, value }) => [key.slice(prefix.length), { value: value as Records["member"] }]);
}
