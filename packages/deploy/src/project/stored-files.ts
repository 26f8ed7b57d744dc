import { createHmac, randomBytes } from "node:crypto";
import type { Client, SecretInfo } from "@flotilla/client";
import { type StoredFile, storedFilePrefix } from "@flotilla/compose/convert";
import { concurrently } from "@flotilla/internal";
import { callOptions } from "../context.js";

type Kind = StoredFile["kind"];

/** The cluster deletes a file that no unit names once it has not been stored for ten minutes. */
const RENEWAL_MS = 120_000;

/**
 * A project's secrets and config files in the cluster. Each name ends with a keyed hash of the value,
 * so a new value changes the unit and is rolled out, and back, with it. The key is a config file,
 * which only roles that could print the secrets anyway may read.
 */
export class StoredFiles {
  readonly #api: Client;
  readonly #prefix: string;
  readonly #known: Readonly<Record<Kind, Set<string>>>;
  /** The files that are in use, or that this command has stored. The cluster may delete any other. */
  readonly #safe: Readonly<Record<Kind, Set<string>>>;
  readonly #key: Uint8Array;

  private constructor(
    api: Client,
    prefix: string,
    { secret, config }: Record<Kind, readonly SecretInfo[]>,
    key: Uint8Array,
  ) {
    this.#api = api;
    this.#prefix = prefix;
    this.#key = key;
    this.#known = { secret: namesOf(secret), config: namesOf(config) };
    this.#safe = { secret: namesOf(secret.filter(isUsed)), config: namesOf(config.filter(isUsed)) };

    // The cluster keeps the key for as long as it keeps another file of the project.
    const keepsKey = [...secret, ...config].some(
      (file) => file.name.startsWith(prefix) && isUsed(file),
    );
    if (keepsKey && this.has("config", `${prefix}key`)) this.#safe.config.add(`${prefix}key`);
  }

  /** Reads the names in the cluster. A new project's key is stored with its first file. */
  static async open(api: Client, project: string): Promise<StoredFiles> {
    const prefix = storedFilePrefix(project);
    const [secret, config] = await Promise.all([
      api.secrets.list("secret"),
      api.secrets.list("config"),
    ]);
    const key = namesOf(config).has(`${prefix}key`)
      ? await api.secrets.readConfig(`${prefix}key`)
      : Buffer.from(randomBytes(32).toString("hex"));
    return new StoredFiles(api, prefix, { secret, config }, key);
  }

  readonly fingerprint = (value: Uint8Array): string =>
    createHmac("sha256", this.#key).update(value).digest("hex").slice(0, 16);

  has(kind: Kind, name: string): boolean {
    return this.#known[kind].has(name);
  }

  /** Tells whether the cluster has all these files, and will keep them. */
  keepsAll(files: readonly StoredFile[]): boolean {
    return files.every(({ kind, name }) => this.#safe[kind].has(name));
  }

  /** Stores the files that the cluster lacks, or may have deleted since it was read. */
  async store(files: readonly StoredFile[], signal?: AbortSignal): Promise<void> {
    const missing = new Map(files.map((file) => [`${file.kind} ${file.name}`, file]));
    if (missing.size > 0) await this.storeKey(signal);
    await concurrently([...missing.values()], async (file) => {
      signal?.throwIfAborted();
      await this.#set(file, signal);
    });
  }

  /**
   * Keeps stored files in the cluster until the result is disposed of. It is for a command that has no
   * reservation, and submits its units one by one. A failed renewal is reported, and repeated with the next.
   */
  keep(files: readonly StoredFile[], onFailure: (error: unknown) => void): Disposable {
    let isRenewing = false;
    const renew = async (): Promise<void> => {
      if (isRenewing || files.length === 0) return;
      isRenewing = true;
      await this.#storeUnused(files).catch(onFailure);
      isRenewing = false;
    };
    const timer = setInterval(renew, RENEWAL_MS).unref();
    return { [Symbol.dispose]: () => clearInterval(timer) };
  }

  /** Stores again the files that no unit names now. An update may have taken a file's earlier user. */
  async #storeUnused(files: readonly StoredFile[]): Promise<void> {
    const { secrets } = this.#api;
    for (const kind of ["secret", "config"] as const) {
      const used = namesOf((await secrets.list(kind)).filter(isUsed));
      const unused = files.filter((file) => file.kind === kind && !used.has(file.name));
      const values = new Map(unused.map(({ name, value }) => [name, value]));
      for (const [name, value] of values) await secrets.set(kind, name, value);
    }
  }

  /** Stores the key, so that the next fingerprints are the same. */
  storeKey(signal?: AbortSignal): Promise<void> {
    return this.#set({ kind: "config", name: `${this.#prefix}key`, value: this.#key }, signal);
  }

  async #set(
    { kind, name, value }: Omit<StoredFile, "origin">,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    if (this.#safe[kind].has(name)) return;
    await this.#api.secrets.set(kind, name, value, callOptions({ signal }));
    this.#known[kind].add(name);
    this.#safe[kind].add(name);
  }
}

function namesOf(files: readonly SecretInfo[]): Set<string> {
  return new Set(files.map(({ name }) => name));
}

function isUsed({ units, retained }: SecretInfo): boolean {
  return units.length > 0 || retained === true;
}
