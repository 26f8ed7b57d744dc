import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import { detectWireguard } from "@flotilla/network";
import { isLoopback } from "../../address.js";
import type { DataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import type { Enrollment } from "../../pki/enrollment.js";
import type { JoinToken } from "../../pki/join-token.js";
import {
  fetchAuthority,
  isUnreachable,
  requestCheckIn,
  requestJoin,
} from "../../pki/manager-client.js";
import { hostOf, type JoinRequest, type JoinResponse } from "../../pki/protocol.js";
import { createTrialNetwork } from "../check/trial-network.js";
import { addressesOf, refuseStoreOptions } from "../enrolled/enrolled-config.js";
import { discardStore } from "../enrolled/store-directory.js";
import { sourceAddress } from "./network.js";
import { chooseOptions, type GivenOptions, isNameGiven } from "./options.js";
import { warn } from "./report.js";
import type { SavedSetup } from "./saved-setup.js";

/** A manager that is starting or changing its role answers again within seconds. */
const RETRY_FOR_MS = 5_000;
const RETRY_MS = 500;
/** A repeated join waits this long for the managers that it knows before it starts the daemon anyway. */
const REJOIN_MS = 3_000;
const NEVER = new AbortController().signal;

/** Enrolls a new machine. Returns the set-up to save. */
export async function joinCluster(
  token: JoinToken,
  given: GivenOptions,
  directory: DataDirectory,
  enrollment: Enrollment,
): Promise<SavedSetup> {
  const manager = await retrying(() => fetchAuthority(token, NEVER));
  const host = hostOf(manager.api);
  const isExternal = manager.externalStore;
  if (!isExternal) refuseStoreOptions(given.options);
  const { options, config } = await chooseOptions(given, () => sourceAddress(host), isExternal);
  if (isLoopback(config["public-ip"]) && !isLoopback(host)) {
    throw new NodeError("bad-option", `--public-ip: ${host} cannot reach ${config["public-ip"]}`, {
      hint: "give the address at which other machines reach this one",
    });
  }
  const answer = await enroll(token, manager, config, directory, enrollment, !isNameGiven(given));
  const { "cluster-id": clusterId = "", "key-prefix": keyPrefix = "" } = answer.options;
  const fixed = { name: answer.name, "cluster-id": clusterId, "key-prefix": keyPrefix };
  return { command: "join", options: { ...answer.options, ...options, ...fixed } };
}

/**
 * Throws `wrong-cluster` if a machine that is set up belongs to another cluster than the token. If
 * the token's cluster has an unknown CA but knows this machine's key, the machine takes that CA.
 */
export async function checkSameCluster(
  token: JoinToken,
  config: Config,
  enrollment: Enrollment,
): Promise<void> {
  if (enrollment.knowsAuthority(token.fingerprint)) return;
  try {
    const { api, ca } = await fetchAuthority(token, NEVER);
    const request = { addresses: enrollment.state.addresses, renew: true };
    const answer = await requestCheckIn([api], { ...enrollment.credentials, ca }, request, NEVER);
    enrollment.trust([ca], answer.caKey);
    if (answer.certificate !== undefined) enrollment.acceptCertificate(answer.certificate);
    return;
  } catch (error) {
    if (!NodeError.is(error) || error.code === "machine-removed") throw error;
  }
  const message = `${config["data-dir"]} belongs to cluster ${config["cluster-id"]}, but the token is for another`;
  throw new NodeError("wrong-cluster", message, {
    hint: "give another --data-dir, or stop flotillad and move this one aside (it may hold volumes)",
  });
}

/**
 * Reconnects a machine that is set up. It learns the managers' addresses from the token, and enrolls
 * again if the cluster was restored from a backup that is older than the machine.
 */
export async function rejoinCluster(
  token: JoinToken,
  config: Config,
  directory: DataDirectory,
  enrollment: Enrollment,
): Promise<void> {
  const addresses = addressesOf(config);
  const known = enrollment.otherManagers.map(({ api }) => api);
  const apis = [...new Set([...token.apis, ...known])].filter((api) => api !== addresses.api);
  const hasNews = apis.some((api) => !known.includes(api));
  const signal = hasNews ? NEVER : AbortSignal.timeout(REJOIN_MS);
  try {
    const answer = await requestCheckIn(
      apis,
      enrollment.credentials,
      { addresses, renew: true },
      signal,
    );
    enrollment.accept(answer, addresses);
  } catch (error) {
    if (hasNews && isUnreachable(error)) warn(messageOf(error));
    if (isUnreachable(error) || error === signal.reason) return;
    if (!NodeError.is(error) || error.code !== "unauthenticated") throw error;
    await enroll(token, await fetchAuthority(token, NEVER), config, directory, enrollment, false);
    discardStore(directory.store);
  }
}

/**
 * Saves the managers' addresses for a daemon that is running, if the token names a manager that it does
 * not know. A daemon that has lost the store reads them at its next check-in.
 */
export async function updateManagers(token: JoinToken, enrollment: Enrollment): Promise<void> {
  const { managers: known, addresses } = enrollment.state;
  const apis = token.apis.filter((api) => !known.some((manager) => manager.api === api));
  if (apis.length === 0) return;
  try {
    const request = { addresses, renew: false };
    const signal = AbortSignal.timeout(RETRY_FOR_MS);
    const { managers } = await requestCheckIn(apis, enrollment.credentials, request, signal);
    enrollment.reloadState();
    enrollment.saveState({ ...enrollment.state, managers });
  } catch (error) {
    // An old token can name former managers, while the daemon reaches the present ones.
    warn(`cannot get the managers' addresses from ${apis.join(", ")}: ${messageOf(error)}`);
  }
}

async function enroll(
  token: JoinToken,
  manager: { readonly api: string; readonly ca: string },
  config: Config,
  { machineId }: DataDirectory,
  enrollment: Enrollment,
  mayRename: boolean,
): Promise<JoinResponse> {
  const addresses = addressesOf(config);
  // The key is on disk before the cluster hears of it, so a repeated request finds the same record.
  const publicKey = enrollment.publicKey().export({ type: "spki", format: "pem" }).toString();
  const machine = { machineId, name: config.name, mayRename, publicKey, addresses };
  const abilities = { canUseEtcd: true, ...(await describeTunnel(config)) };
  const body = { tokenId: token.id, secret: token.secret, ...machine, ...abilities };
  const answer = await retrying(() => requestJoin(manager, body, NEVER));
  enrollment.saveAuthority(manager.ca);
  enrollment.saveCertificate(answer.certificate);
  const { role, managers, storeAccess } = answer;
  if (storeAccess !== undefined) enrollment.storeAccess.save(storeAccess);
  enrollment.saveState({ role, addresses, managers, ...(storeAccess && { externalStore: true }) });
  return answer;
}

async function describeTunnel(config: Config): Promise<Pick<JoinRequest, "tunnel">> {
  if (!config.network || config["docker-engine"] !== "off") return {};
  const backend = config["network-backend"];
  const option = backend === "auto" ? undefined : backend;
  const wireguard = await detectWireguard();
  // Without container networks, the machine has no traffic to encrypt.
  if (wireguard === undefined && !(await canCreateNetwork())) return {};
  return { tunnel: { option, wireguard } };
}

async function canCreateNetwork(): Promise<boolean> {
  using network = await createTrialNetwork().catch(() => undefined);
  return network !== undefined;
}

async function retrying<T>(attempt: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + RETRY_FOR_MS;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (!isUnreachable(error) || performance.now() > deadline) throw error;
      await sleep(RETRY_MS);
    }
  }
}
