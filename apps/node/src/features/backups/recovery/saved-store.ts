import { rmSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "@flotilla/internal/node";
import { type KeyValue, startMember } from "@flotilla/kv";
import { type RegistryKeys, registryKeys } from "../../../state/keys.js";
import { decodeAs, encodeRecord, type Records, textOf } from "../../../state/records.js";
import { dataFeature } from "../../data/index.js";
import { imagesFeature } from "../../images/index.js";
import { ingressFeature } from "../../ingress/index.js";
import { localPathsFeature } from "../../local-paths/index.js";
import { poolsFeature } from "../../pools/index.js";
import { projectsFeature } from "../../projects/index.js";
import { secretsFeature } from "../../secrets/index.js";
import { volumesFeature } from "../../volumes/index.js";
import { BACKUP_KINDS } from "../records.js";

/** Opens the store's snapshot in the file `from`, lets `edit` change it, and saves it as `to`. */
export async function editSnapshot(
  from: string,
  to: string,
  dataDirectory: string,
  edit: (store: KeyValue) => Promise<void>,
): Promise<void> {
  // A longer path might not fit into a socket address. Only this user can enter that directory.
  const [client = "", peer = ""] = ["c", "p"].map((name) => join(dataDirectory, "commands", name));
  try {
    await using member = await startMember({
      restore: { from },
      listenClientUrls: [`unix://${client}`],
      listenPeerUrls: [`unix://${peer}`],
    });
    await member.ready();
    await edit(member.local);
    await replaceFile(to, member.snapshot());
  } finally {
    for (const socket of [client, peer]) rmSync(socket, { force: true });
  }
}

/** Reads and writes the records of a store that no daemon uses. */
export class RecordEditor {
  readonly keys: RegistryKeys;
  readonly #store: KeyValue;

  constructor(store: KeyValue, keyPrefix: string) {
    this.#store = store;
    this.keys = registryKeys(keyPrefix, {
      ...volumesFeature.kinds,
      ...dataFeature.kinds,
      ...imagesFeature.kinds,
      ...poolsFeature.kinds,
      ...projectsFeature.kinds,
      ...localPathsFeature.kinds,
      ...ingressFeature.kinds,
      ...secretsFeature.kinds,
      ...BACKUP_KINDS,
    });
  }

  async list<K extends keyof Records>(kind: K): Promise<Map<string, Records[K]>> {
    const prefix = this.keys.of(kind, "");
    const found = new Map<string, Records[K]>();
    for (const { key, value } of (await this.#store.range(prefix, { prefix: true })).kvs) {
      const record = decodeAs(this.keys.kinds[kind], value) as Records[K] | undefined;
      if (record !== undefined) found.set(textOf(key).slice(prefix.length), record);
    }
    return found;
  }

  async put<K extends keyof Records>(kind: K, name: string, record: Records[K]): Promise<void> {
    await this.#store.put(this.keys.of(kind, name), encodeRecord(kind, record));
  }

  async delete(kind: keyof Records, name: string, prefix = false): Promise<void> {
    await this.#store.delete(this.keys.of(kind, name), { prefix });
  }
}
