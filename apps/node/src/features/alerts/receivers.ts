import type { AlertMessage, AlertReceiver } from "@flotilla/client";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import { deleteOp, isThere, putOp, unchanged } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import { clusterKeyPath, KeyFiles, type Sealer, unsealWith } from "../secrets/index.js";
import { destinationOf, requestOf } from "./formats.js";
import type { Receiver } from "./records.js";
import { send } from "./send.js";

const RECEIVERS_MAX = 20;

/** A receiver with its encrypted URL in base64. With the cluster key, that suffices to reach it. */
export interface SealedReceiver {
  readonly name: string;
  readonly receiver: Receiver;
  readonly sealedUrl: string;
}

type Context = Pick<FeatureContext, "config" | "directory" | "store" | "keys" | "view">;

/** The cluster's receivers and their URLs. */
export class Receivers {
  readonly #context: Context;
  readonly #sealer: Sealer;

  constructor(context: Context, sealer: Sealer) {
    this.#context = context;
    this.#sealer = sealer;
  }

  list(): AlertReceiver[] {
    const { alertReceiver, alertState } = this.#context.view.records;
    return [...alertReceiver]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, { value }]) => {
        const { tracked = [], lastSentAt, error } = alertState.get(name)?.value ?? {};
        return {
          name,
          type: value.type,
          delayMs: value.delayMs,
          severity: value.severity,
          ...(value.announcesSince !== undefined && { updates: true }),
          firing: tracked.flatMap(({ phase, alert }) => (phase === "sent" ? alert.id : [])),
          ...(lastSentAt !== undefined && { lastSentAt }),
          ...(error !== undefined && { error }),
        };
      });
  }

  async add(name: string, url: string, receiver: Receiver): Promise<void> {
    const { store, keys, view } = this.#context;
    if (view.records.alertReceiver.size >= RECEIVERS_MAX) {
      throw new NodeError("bad-request", `a cluster can have ${RECEIVERS_MAX} receivers at most`, {
        hint: "flotilla alert rm removes one",
      });
    }
    const sealed = await this.#sealer.seal(this.#urlKey(name), Buffer.from(url));
    const key = keys.of("alertReceiver", name);
    const { succeeded, revision } = await store.txn({
      compare: [unchanged(key, 0)],
      success: [
        putOp(key, encodeRecord("alertReceiver", receiver)),
        putOp(this.#urlKey(name), Buffer.from(sealed).toString("base64")),
      ],
    });
    if (!succeeded) {
      throw new NodeError("unit-differs", `cannot add the receiver ${name}: the name is taken`, {
        hint: `give another --name, or run flotilla alert rm ${name} first`,
      });
    }
    await view.reaches(revision);
  }

  async remove(name: string): Promise<void> {
    const { store, keys, view } = this.#context;
    const key = keys.of("alertReceiver", name);
    const { succeeded, revision } = await store.txn({
      compare: [isThere(key)],
      success: [key, keys.of("alertState", name), this.#urlKey(name)].map((each) => deleteOp(each)),
    });
    if (!succeeded) throw unknownReceiver(name);
    await view.reaches(revision);
  }

  /** Reads a receiver's encrypted URL from the store. */
  async read(name: string, signal: AbortSignal): Promise<SealedReceiver> {
    const { store, view } = this.#context;
    const stored = await store.get(this.#urlKey(name), { signal });
    if (stored !== null) await view.reaches(stored.modRevision, signal);
    const receiver = view.records.alertReceiver.get(name)?.value;
    if (stored === null || receiver === undefined) throw unknownReceiver(name);
    return { name, receiver, sealedUrl: Buffer.from(stored.value).toString("utf8") };
  }

  /** Sends a message. It takes the cluster key from the disk, so it needs no store. */
  async deliver(
    { name, receiver, sealedUrl }: SealedReceiver,
    content: Omit<AlertMessage, "cluster" | "machine">,
    signal: AbortSignal,
  ): Promise<void> {
    const { config, directory, keys } = this.#context;
    const { all } = await new KeyFiles(clusterKeyPath(directory.path)).load();
    if (all === undefined) throw new NodeError("failed", `${config.name} lacks the cluster key`);
    const sealed = Buffer.from(sealedUrl, "base64");
    const given = unsealWith(all, keys, this.#urlKey(name), sealed).toString("utf8");
    const { type, url } = destinationOf(receiver.type, given);
    const message = { cluster: config["cluster-id"], machine: config.name, ...content };
    await send(url, requestOf(type, message), signal);
  }

  #urlKey(name: string): string {
    return `${this.#context.keys.privatePrefix}alert-urls/${name}`;
  }
}

function unknownReceiver(name: string): NodeError {
  return new NodeError("not-found", `there is no receiver ${name}`, {
    hint: "flotilla alert ls lists the receivers",
  });
}
