import { rmSync } from "node:fs";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { type StoreMember, startMember } from "@flotilla/kv";
import { type DataDirectory, openDataDirectory } from "../../config/data-directory.js";
import type { Config } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { readAuthorityBackup } from "../../features/membership/index.js";
import { type ClusterKey, readClusterKeys, unsealWith } from "../../features/secrets/index.js";
import type { Authority } from "../../pki/authority.js";
import type { Enrollment } from "../../pki/enrollment.js";
import { keyFingerprint } from "../../pki/fingerprint.js";
import { addPendingRecords } from "../../pki/pending-records.js";
import { refuseNewerBackup } from "../../state/data-version.js";
import { type RegistryKeys, registryKeys } from "../../state/keys.js";
import {
  type MemberRecord,
  type Members,
  MemberTable,
} from "../../state/membership/member-table.js";
import { decodeRecord, encodeRecord, textOf } from "../../state/records.js";
import { restoreStore } from "../../store/restore-store.js";
import { warn } from "./report.js";
import { restoreExternal } from "./restore-external.js";

/** The data that `flotillad init --restore` reads from a backup. */
export interface Backup {
  readonly file: string;
  readonly clusterId: string;
  /** All its machines, including those that have registered without `init` or `join`. */
  readonly members: Members;
  /** The keys of the export. The daemon makes the one that the backup uses the primary one. */
  readonly clusterKeys: readonly ClusterKey[];
  /** Absent without the cluster key, and in a backup of a cluster without a built-in CA. */
  readonly authority: Authority | undefined;
}

/** Returns the member record of a manager that starts a store, encoded. */
export function ownRecord({ name }: Config, enrollment: Enrollment): string {
  const fingerprint = keyFingerprint(enrollment.publicKey());
  const { addresses } = enrollment.state;
  const record = { name, keyFingerprint: fingerprint, ...addresses, joinedAt: Date.now() };
  return encodeRecord("member", { ...record, role: "manager" });
}

/** Restores a backup on a manager, as the store's only member. Returns the store's location. */
export async function restoreManager(
  config: Config,
  enrollment: Enrollment,
  from: string,
): Promise<string> {
  if (enrollment.state.externalStore) return await restoreExternal(config, from);
  if (enrollment.state.role !== "manager" || enrollment.authority === undefined) {
    throw new NodeError("bad-option", `--restore: ${config.name} is not a manager`, {
      hint: "restore on one manager, or on a new machine with `flotillad init --restore`",
    });
  }
  using directory = openDataDirectory(config["data-dir"], config["cluster-id"]);
  const keys = registryKeys(config["key-prefix"]);
  const clusterId = await inBackup(from, keys, directory, (member) =>
    clusterIdOf(member, keys, from),
  );
  if (clusterId !== config["cluster-id"]) {
    const message = `--restore: ${from} is a backup of cluster ${clusterId}, not of ${config["cluster-id"]}`;
    throw new NodeError("wrong-cluster", message, {
      hint: "use `flotillad init --restore` on an empty machine",
    });
  }
  await restoreStore(config, from);
  // The backup may be older than this machine's promotion.
  addPendingRecords(enrollment, {
    [keys.of("member", directory.machineId)]: ownRecord(config, enrollment),
  });
  enrollment.saveState({ ...enrollment.state, bootstrap: true, joiningStore: false });
  return directory.store;
}

/** Restores a backup on a machine without `init` or `join`. Returns the store's location. */
export function restoreMember(config: Config, from: string): Promise<string> {
  if (config.store !== "embedded") return restoreExternal(config, from);
  const keys = registryKeys(config["key-prefix"]);
  return restoreStore(config, from, (directory) => inBackup(from, keys, directory, async () => {}));
}

/** Reads a backup, and decrypts its CA with the key in `keyFile`. */
export async function readBackup(
  file: string,
  keyFile: string | undefined,
  keys: RegistryKeys,
  directory: DataDirectory,
): Promise<Backup> {
  const key = keyFile === undefined ? undefined : await readClusterKeys(keyFile);
  if (keyFile !== undefined && key === undefined) {
    throw new NodeError("bad-option", `--cluster-key: ${keyFile} does not exist`);
  }
  return await inBackup(file, keys, directory, async (member) => {
    const clusterId = await clusterIdOf(member, keys, file);
    const joined = await new MemberTable(member.local, keys).list(new AbortController().signal);
    const members = new Map([...(await registeredMachines(member, keys)), ...joined]);
    const authority =
      key &&
      (await readAuthorityBackup(member.local, keys, async (storeKey, sealed) =>
        unsealWith(key, keys, storeKey, sealed),
      ).catch((cause: unknown) => {
        const message = `--cluster-key: ${keyFile} does not fit ${file}: ${messageOf(cause)}`;
        throw new NodeError("bad-option", message, { hint: "give the key of that cluster", cause });
      }));
    if (authority === undefined) {
      const why = key === undefined ? "without --cluster-key" : "as the backup has no CA";
      warn(
        `${why}, the cluster gets a new CA: every machine must join again with a new data directory; keep the old one, which may hold volumes`,
      );
    }
    return { file, clusterId, members, clusterKeys: key ?? [], authority };
  });
}

/** Returns a member record for each machine that has registered, so that a restore can leave it behind. */
async function registeredMachines({ local }: StoreMember, keys: RegistryKeys): Promise<Members> {
  const members = new Map<string, MemberRecord>();
  const unknown = { keyFingerprint: "", api: "", peerUrl: "", clientUrl: "", joinedAt: 0 };
  for (const kind of ["roster", "machine"] as const) {
    const folder = keys.of(kind, "");
    for (const { key, value } of (await local.range(folder, { prefix: true })).kvs) {
      const record = decodeRecord(kind, value);
      if (record === undefined) continue;
      const { name, ip } = record;
      members.set(textOf(key).slice(folder.length), { ...unknown, name, ip, role: "worker" });
    }
  }
  return members;
}

async function clusterIdOf(
  { local }: StoreMember,
  keys: RegistryKeys,
  file: string,
): Promise<string> {
  const stored = await local.get(keys.cluster);
  if (stored !== null) return Buffer.from(stored.value).toString("utf8");
  throw new NodeError("bad-option", `--restore: ${file} has no cluster under ${keys.prefix}`, {
    hint: "give a file from `flotilla kv save`, and the cluster's --key-prefix if it has one",
  });
}

/**
 * Opens a backup as a temporary store, and refuses one that is too new. The store listens only inside a
 * directory that others cannot enter.
 */
async function inBackup<T>(
  from: string,
  keys: RegistryKeys,
  directory: DataDirectory,
  read: (member: StoreMember) => Promise<T>,
): Promise<T> {
  const [client, peer] = [join(directory.commands, "c"), join(directory.commands, "p")];
  try {
    await using member = await startMember({
      restore: { from },
      listenClientUrls: [`unix://${client}`],
      listenPeerUrls: [`unix://${peer}`],
    }).catch((cause: unknown) => {
      throw new NodeError("failed", `--restore: ${messageOf(cause)}`, {
        hint: "nothing was restored. Give a file from `flotilla kv save` or `etcdctl snapshot save`",
        cause,
      });
    });
    await member.ready();
    await refuseNewerBackup(member.local, keys);
    return await read(member);
  } finally {
    for (const socket of [client, peer]) rmSync(socket, { force: true });
  }
}
