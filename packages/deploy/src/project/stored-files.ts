import { createHmac, randomBytes } from "node:crypto";
import type { Client, SecretInfo } from "@flotilla/client";
import type { StoredFile } from "@flotilla/compose/convert";
import { storedFilePrefix } from "@flotilla/compose/internal";
import { concurrently } from "@flotilla/internal";
import { callOptions } from "../context.js";

type Kind = StoredFile["kind"];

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

  /** Returns the names of the cluster's files of one kind, including those of other projects. */
  names(kind: Kind): string[] {
    return [...this.#known[kind]];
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
