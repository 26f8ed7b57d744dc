import type { RequestOp } from "@flotilla/kv";
import { textOf } from "../../state/records.js";
import { deleteOp } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import type { Sealer } from "../secrets/index.js";
import type { EarlierFiles } from "./program/protocol.js";

/** The values of a followed project that no response shows. */
export interface Credentials {
  readonly privateKey?: string | undefined;
  readonly token?: string | undefined;
  readonly variables: Readonly<Record<string, string>>;
}

interface Values {
  readonly credentials: Credentials;
  /** The files that the project had besides those in Git. `source` is the ID of the source that they are from. */
  readonly files: EarlierFiles & { readonly source?: string | undefined };
}

/** Keeps the confidential values of followed projects, encrypted as secrets are. Writes go with the record's. */
export class Vault {
  readonly #cluster: Pick<FeatureContext, "store" | "keys">;
  readonly #sealer: Sealer;

  constructor(cluster: Pick<FeatureContext, "store" | "keys">, sealer: Sealer) {
    this.#cluster = cluster;
    this.#sealer = sealer;
  }

  /** Returns a value, if it is stored. Rejects with NodeError if the cluster key is missing. */
  async read<Name extends keyof Values>(
    project: string,
    name: Name,
  ): Promise<Values[Name] | undefined> {
    const key = this.#keyOf(project, name);
    const [stored] = (await this.#cluster.store.range(key)).kvs;
    return stored && JSON.parse(textOf(await this.#sealer.unseal(key, stored.value)));
  }

  /** Returns the operation that stores a value. */
  async putOp<Name extends keyof Values>(
    project: string,
    name: Name,
    value: Values[Name],
  ): Promise<RequestOp> {
    const key = this.#keyOf(project, name);
    const sealed = await this.#sealer.seal(key, Buffer.from(JSON.stringify(value)));
    return { type: "put", request: { key: Buffer.from(key), value: sealed } };
  }

  /** Returns the operation that deletes a value. */
  deleteOp(project: string, name: keyof Values): RequestOp {
    return deleteOp(this.#keyOf(project, name));
  }

  #keyOf(project: string, name: keyof Values): string {
    return `${this.#cluster.keys.privatePrefix}git/${project}/${name}`;
  }
}
