import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { Authorizer, IncomingConnection, KeyRange, KvError } from "@flotilla/kv";
import { plainAddress } from "./local/local-callers.js";

/** Is called when a snapshot that began at `time` has ended. */
export type SnapshotObserver = (
  client: { readonly name: string; readonly address: string },
  time: number,
  error: KvError | undefined,
) => void;

/** Wraps the store's authorizer, to report who takes a snapshot of the store. */
export class SnapshotWatch implements Authorizer {
  readonly dependsOn: readonly string[];
  readonly #inner: Authorizer;
  readonly #sockets = new Set<Socket>();
  #observer: SnapshotObserver | undefined;

  constructor(inner: Authorizer) {
    this.#inner = inner;
    this.dependsOn = inner.dependsOn ?? [];
  }

  observe(observer: SnapshotObserver): void {
    this.#observer = observer;
  }

  identify(connection: IncomingConnection): ReturnType<Authorizer["identify"]> {
    const { socket, listener } = connection;
    if (listener === "client" && !socket.destroyed) {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    }
    return this.#inner.identify(connection);
  }

  refuseDelete(range: KeyRange): string | undefined {
    return this.#inner.refuseDelete?.(range);
  }

  onSnapshot(from: string): (error?: KvError) => void {
    const colon = from.lastIndexOf(":");
    const address = plainAddress(from.slice(0, Math.max(0, colon)).replaceAll(/[[\]]/g, ""));
    const port = Number(from.slice(colon + 1));
    const socket = [...this.#sockets].find(
      (each) => each.remotePort === port && plainAddress(each.remoteAddress ?? "") === address,
    );
    const isVerified = socket instanceof TLSSocket && socket.authorized;
    const name = isVerified
      ? `certificate "${socket.getPeerCertificate().subject?.CN}"`
      : "a store client without a certificate";
    const time = Date.now();
    return (error) => this.#observer?.({ name, address }, time, error);
  }
}
