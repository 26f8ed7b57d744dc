import { rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf, sleep } from "@flotilla/internal";
import { KvError, type StoreMemberInfo } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import type { Logger } from "pino";
import type { MachineUnderlay } from "../../agent/underlay/machine-underlay.js";
import { type DataDirectory, openDataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import type { Enrollment } from "../../pki/enrollment.js";
import { isUnreachable } from "../../pki/manager-client.js";
import { isSameAddresses } from "../../pki/protocol.js";
import { isRenewalDue, isValidAt } from "../../pki/renewal-time.js";
import { registryKeys } from "../../state/keys.js";
import { decodeRecord, type MachineRecord } from "../../state/records.js";
import { checkIn } from "./check-in.js";
import { addressesOf } from "./enrolled-config.js";
import { followAddress } from "./follow-address.js";
import { checkOwnAddress, moveManager } from "./move.js";
import { deleteStore, discardStore, hasStoreData } from "./store-directory.js";

const RETRY_MS = 1_000;
/** An unchanged reason for waiting is logged again after this many attempts. */
const LOG_EVERY = 60;

/** Options for the daemon of a machine that ran `flotillad init` or `join`. */
export interface EnrolledOptions {
  readonly enrollment: Enrollment;
  /** Reads the configuration for the machine's current role. */
  readonly read: () => Config;
  readonly log: Logger;
  /** Aborts when the daemon is told to stop. */
  readonly signal: AbortSignal;
}

/**
 * Makes sure that the machine has a valid certificate and, if it is a manager, a place in the store.
 * An ordinary restart needs no other machine. Otherwise this waits until a manager answers.
 */
export async function prepareStart(
  options: EnrolledOptions,
  {
    storeIsStale,
    underlay,
  }: { readonly storeIsStale: boolean; readonly underlay: MachineUnderlay },
): Promise<{ readonly config: Config; readonly machineId: string }> {
  const { read, log, signal } = options;
  const config = read();
  using directory = openDataDirectory(config["data-dir"], config["cluster-id"]);
  await followAddress(config, directory.machineId, log);
  await underlay.sync();
  await checkOwnAddress(options.enrollment, read()).catch((error: unknown) => {
    // A distant machine has its address only on the underlay.
    throw underlay.failure && underlay.files.readState()?.claimsAddress ? underlay.failure : error;
  });
  if (storeIsStale) discardStore(directory.store);
  for (let attempt = 0; ; attempt++) {
    try {
      return { config: await prepare(options, directory), machineId: directory.machineId };
    } catch (error) {
      signal.throwIfAborted();
      if (!isUnreachable(error) && !KvError.is(error)) throw error;
      const hint =
        NodeError.is(error) && error.cause !== undefined
          ? error.hint
          : "if the managers have new addresses, run flotillad's join command again with a new token";
      if (attempt % LOG_EVERY === 0)
        log.warn({ reason: messageOf(error), hint }, "waiting for a manager");
      await sleep(RETRY_MS, signal);
    }
  }
}

async function prepare(options: EnrolledOptions, directory: DataDirectory): Promise<Config> {
  const { enrollment, read, log, signal } = options;
  const config = read();
  await moveManager(enrollment, config, directory.machineId, signal);
  const addresses = addressesOf(config);
  const { authority, state } = enrollment;
  const hasSeat = (): boolean =>
    Boolean(state.externalStore || state.bootstrap) || hasStoreData(directory.store);
  const isManager = state.role === "manager";
  if (isManager && !hasSeat() && enrollment.otherManagers.length === 0) {
    throw new NodeError(
      "corrupt-store",
      `${directory.store} is missing, and there is no other manager`,
      {
        hint: `restore a backup: flotillad --data-dir ${directory.path} --restore FILE`,
      },
    );
  }
  if (isManager && authority !== undefined && isRenewalDue(enrollment.certificate, Date.now())) {
    await enrollment.selfIssue(authority, directory.machineId, config["certificate-lifetime"]);
    log.info({ expires: enrollment.certificate.validTo }, "renewed the certificate");
  }
  const isExpired = !isValidAt(enrollment.certificate, Date.now());
  const isReady = isManager
    ? authority !== undefined && hasSeat()
    : !isExpired && isSameAddresses(state.addresses, addresses);
  if (!isReady) {
    const answer = await checkIn(enrollment, addresses, signal);
    enrollment.accept(answer, addresses);
    if (isExpired)
      log.info({ expires: enrollment.certificate.validTo }, "renewed the expired certificate");
    if (answer.store === undefined) discardStore(directory.store);
  }
  if (state.externalStore) return read();
  if (enrollment.state.role === "worker") {
    deleteStore(directory.store);
    // The saved managers include those that had not started yet, so they take precedence.
    rmSync(join(directory.path, "store-endpoints.json"), { force: true });
    return read();
  }
  if (state.bootstrap || (hasSeat() && !state.joiningStore)) return read();
  await joinStore(options, directory);
  return { ...read(), join: enrollment.otherManagers.map(({ clientUrl }) => clientUrl) };
}

/** Adds this machine to the store as a learner, or resumes an attempt that was interrupted. */
async function joinStore(
  { enrollment, read, signal }: EnrolledOptions,
  directory: DataDirectory,
): Promise<void> {
  const { store } = directory;
  const { caFile, certFile, keyFile, otherManagers, state } = enrollment;
  const { peerUrl } = state.addresses;
  const endpoints = otherManagers.map(({ clientUrl }) => clientUrl);
  await using client = connect({ endpoints, tls: { caFile, certFile, keyFile } });
  const find = async (serializable: boolean): Promise<StoreMemberInfo | undefined> => {
    const { members } = await client.cluster.list({ serializable, signal });
    return members.find(({ peerUrls }) => peerUrls.includes(peerUrl));
  };
  // A member has a name once it has started. It may have a vote by now, so this must need no quorum.
  if (hasStoreData(store) && (await find(true))?.name) return;
  const old = await find(false);
  if (hasStoreData(store) && old?.name) return;
  const key = registryKeys(read()["key-prefix"]).machine(directory.machineId);
  const live = await client.get(key, { signal });
  if (old?.name && live !== null) refuseCopy(decodeRecord("machine", live.value), directory);
  // A log that ends before the member's own addition does not tell it who its peers are.
  rmSync(store, { recursive: true, force: true });
  enrollment.saveState({ ...state, joiningStore: true });
  // A member that has lost its log must not come back under its ID: it would forget its votes. Even
  // one without a name may have acknowledged entries, which the leader would not send again.
  if (old !== undefined) await client.cluster.remove(old.id, { signal });
  await client.cluster.add([peerUrl], { learner: true, signal });
}

/** A copy that lacks the store would otherwise remove the original's member. */
function refuseCopy(
  live: MachineRecord | undefined,
  { machineId, locationId }: DataDirectory,
): void {
  if (live === undefined || live.handedOver || live.locationId === locationId) return;
  throw new NodeError(
    "duplicate-machine",
    `machine ID ${machineId} is in use by ${live.name} (${live.api})`,
    {
      hint: "if this data directory is a copy, move it aside (it may hold volumes) and run `flotillad join TOKEN`",
    },
  );
}
