import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import type { DataDirectory } from "../../config/data-directory.js";
import { clusterKeyPath, KeyFiles } from "../../features/secrets/index.js";
import { createAuthority } from "../../pki/authority.js";
import type { Enrollment } from "../../pki/enrollment.js";
import { addPendingRecords, clearPendingRecords } from "../../pki/pending-records.js";
import { registryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { restoreStore } from "../../store/restore-store.js";
import type { Environment, SetupCommand } from "../arguments.js";
import { addressesOf, enrolledConfig, refuseStoreOptions } from "../enrolled/enrolled-config.js";
import { discardStore } from "../enrolled/store-directory.js";
import { checkStoreOptions, checkUnusedStore } from "./external-store.js";
import { defaultAddress } from "./network.js";
import { chooseOptions, type GivenOptions } from "./options.js";
import { warn } from "./report.js";
import { ownRecord, readBackup } from "./restore.js";
import { restoreFrom } from "./restore-from.js";
import { NO_RESTORE, restoreDigest } from "./restore-request.js";
import type { SavedSetup } from "./saved-setup.js";

/** Sets up a data directory for a new cluster's first manager. Returns the set-up to save. */
export async function createCluster(
  given: GivenOptions,
  directory: DataDirectory,
  enrollment: Enrollment,
  command: Extract<SetupCommand, { type: "init" }>,
  environment: Environment,
): Promise<SavedSetup> {
  const asked = given.load();
  const isExternal = asked.store !== "embedded";
  checkStoreOptions(command, given.options, asked);
  if (isExternal) await checkUnusedStore(asked);
  else refuseStoreOptions(given.options);
  const { options, config: chosen } = await chooseOptions(
    given,
    async () => defaultAddress() ?? loopback(),
    isExternal,
  );
  const keys = registryKeys(chosen["key-prefix"]);
  await using recovery =
    command.restoreFrom &&
    (await restoreFrom({ ...command.restoreFrom, environment }, directory, chosen.name));
  const from = recovery ? { restore: recovery.store, clusterKey: recovery.clusterKey } : command;
  const backup =
    from.restore === undefined
      ? undefined
      : await readBackup(from.restore, from.clusterKey, keys, directory);
  const clusterId =
    backup?.clusterId ?? given.load({ "cluster-id": randomBytes(8).toString("hex") })["cluster-id"];
  const setup: SavedSetup = {
    command: "init",
    restoreDigest: restoreDigest(command) ?? NO_RESTORE,
    options: {
      ...options,
      ...(isExternal && { store: asked.store }),
      "cluster-id": clusterId,
      "key-prefix": chosen["key-prefix"],
    },
  };

  const addresses = addressesOf(chosen);
  const { api, clientUrl } = addresses;
  enrollment.saveState({
    role: "manager",
    addresses,
    managers: [{ api, clientUrl }],
    ...(isExternal ? { externalStore: true } : { bootstrap: true }),
  });
  // An interrupted attempt may have left these.
  clearPendingRecords(enrollment);
  discardStore(directory.store);
  rmSync(join(directory.path, "cluster-id"), { force: true });

  const authority = backup?.authority ?? (await createAuthority(clusterId, Date.now()));
  enrollment.saveAuthority(authority.certificate, authority.key);
  await enrollment.selfIssue(authority, directory.machineId, chosen["certificate-lifetime"]);
  const records = { [keys.of("member", directory.machineId)]: ownRecord(chosen, enrollment) };
  for (const [id, record] of backup?.members ?? []) {
    // This machine takes the place of one with its name or address. With a new CA, none can return.
    const isReplaced = record.name === chosen.name || record.api === api || !backup?.authority;
    if (!isReplaced || id === directory.machineId) continue;
    const { removing: _, ...rest } = record;
    const removed = record.removed ? rest : { ...rest, removed: true, removedByRestore: true };
    records[keys.of("member", id)] = encodeRecord("member", removed);
  }
  addPendingRecords(enrollment, records);
  if (backup !== undefined) {
    const keyFiles = new KeyFiles(clusterKeyPath(directory.path));
    for (const key of backup.clusterKeys.toReversed()) await keyFiles.setPrimary(key);
    const sources = { flags: { "data-dir": directory.path }, environment: {} };
    await restoreStore(enrolledConfig(setup, enrollment, sources), backup.file);
  }
  return setup;
}

function loopback(): string {
  warn("this host has no network address, so only daemons on it can join; see --public-ip");
  return "127.0.0.1";
}
