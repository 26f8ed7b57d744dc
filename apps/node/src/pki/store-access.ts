import { readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { Config } from "../config/options.js";
import { readJsonFile, writeDurably, writeJsonFile } from "./files.js";

/** How to reach an external etcd, as a manager passes it on. Empty strings stand for absent parts. */
export interface StoreAccess {
  /** The value of `--store`. */
  readonly store: string;
  /** PEM, as are `cert` and `key`. */
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly username: string;
  readonly password: string;
}

const Schema: v.GenericSchema<unknown, StoreAccess> = v.object({
  store: v.string(),
  ca: v.string(),
  cert: v.string(),
  key: v.string(),
  username: v.string(),
  password: v.string(),
});

const FILES = ["ca", "cert", "key"] as const;

/** Returns this manager's access to etcd, with its credentials unless `store-share-credentials` is off. */
export function sharedAccess(config: Config): StoreAccess {
  const shared = (value: string): string => (config["store-share-credentials"] ? value : "");
  const read = (file: string): string => file && readFileSync(file, "utf8");
  return {
    store: config.store,
    ca: read(config["store-ca-file"]),
    cert: read(shared(config["store-cert-file"])),
    key: read(shared(config["store-key-file"])),
    username: shared(config["store-username"]),
    password: shared(config["store-password"]),
  };
}

/** The access to etcd that this machine has received from a manager, in `DATA-DIR/pki/etcd`. */
export class ReceivedAccess {
  readonly #directory: string;
  readonly #file: string;

  constructor(pkiDirectory: string) {
    this.#directory = join(pkiDirectory, "etcd");
    this.#file = join(this.#directory, "access.json");
  }

  read(): StoreAccess | undefined {
    return readJsonFile(this.#file, Schema);
  }

  /** Completes the access from a manager that shares no credentials with those received earlier. */
  withSavedCredentials(offered: StoreAccess): StoreAccess {
    if (offered.cert !== "" || offered.username !== "") return offered;
    return { ...offered, ...this.read(), store: offered.store, ca: offered.ca };
  }

  /** Returns it as daemon options, or none if nothing was received. */
  options(): Record<string, string> {
    const access = this.read();
    if (access === undefined) return {};
    const { store, username, password } = access;
    const files = FILES.map((part) => [`store-${part}-file`, access[part] && this.#pathOf(part)]);
    const user = { "store-username": username, "store-password": password };
    return { store, ...user, ...Object.fromEntries(files) };
  }

  /** The JSON file comes last, so an interrupted call is repeated. */
  save(access: StoreAccess): void {
    for (const part of FILES) writeDurably(this.#pathOf(part), access[part]);
    writeJsonFile(this.#file, access);
  }

  /** Deletes the credentials. The endpoints stay, so that the configuration remains valid. */
  deleteCredentials(): void {
    const access = this.read();
    if (access) this.save({ ...access, cert: "", key: "", username: "", password: "" });
  }

  #pathOf(part: (typeof FILES)[number]): string {
    return join(this.#directory, `${part}.pem`);
  }
}
