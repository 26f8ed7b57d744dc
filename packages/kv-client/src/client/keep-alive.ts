import type { Buffer } from "node:buffer";
import { KvError } from "../api/errors.js";
import type { LeaseId } from "../api/types.js";
import { encode, Reader, readLeaseTtlResponse, writeLeaseId } from "../codec/index.js";
import { aborted } from "./abort.js";
import { asCallFailure, type CallFailure, grpcFailure } from "./call-failure.js";
import type { CallSettings, GrpcChannel } from "./grpc-channel.js";

const PATH = "/etcdserverpb.Lease/LeaseKeepAlive";

/** A stream gets no further renewals after this many milliseconds, so an idle client holds none. */
const REUSE_MS = 30_000;

/** By channel, the stream that waits for the next renewal. Opening one costs far more than a message. */
const idle = new WeakMap<GrpcChannel, KeepAliveStream>();

/** Renews a lease once and returns its TTL in seconds. Rejects with a {@link CallFailure}. */
export function leaseKeepAliveOnce(
  channel: GrpcChannel,
  id: LeaseId,
  settings: CallSettings,
): Promise<number> {
  const known = idle.get(channel);
  const isUsable = known?.metadata === JSON.stringify(settings.metadata ?? {});
  if (!isUsable) known?.retire();
  idle.delete(channel);
  return (isUsable ? known : new KeepAliveStream(channel, settings)).renew(id, settings);
}

/** Carries one renewal at a time. */
class KeepAliveStream {
  readonly metadata: string;
  readonly #channel: GrpcChannel;
  readonly #stream: ReturnType<GrpcChannel["bidi"]>;
  readonly #expiry: NodeJS.Timeout;
  readonly #stopListening: () => void;
  #waiter: ((outcome: number | CallFailure) => void) | undefined;
  #isRetired = false;

  constructor(channel: GrpcChannel, { metadata = {} }: CallSettings) {
    this.metadata = JSON.stringify(metadata);
    this.#channel = channel;
    this.#stream = channel.bidi(PATH, metadata);
    this.#expiry = setTimeout(() => this.retire(), REUSE_MS).unref();
    this.#stopListening = channel.onClose(() => this.retire());
    this.#stream.on("data", (bytes) => this.#answered(bytes));
    // A renewal may be repeated freely, so whether it was executed does not matter.
    this.#stream.on("error", (error) => this.#fail(grpcFailure(error, channel.address)));
    this.#stream.on("end", () =>
      this.#fail(
        serverDown(new KvError("unavailable", `${channel.address} closed the connection`)),
      ),
    );
  }

  renew(id: LeaseId, { signal, timeoutMs }: CallSettings): Promise<number> {
    return new Promise((resolve, reject) => {
      const late = (): CallFailure =>
        serverDown(new KvError("timeout", `${this.#channel.address} did not respond in time`));
      const timer = setTimeout(() => this.#fail(late()), timeoutMs);
      const abort = (): void => this.#fail(aborted(signal));
      this.#waiter = (outcome) => {
        this.#waiter = undefined;
        clearTimeout(timer);
        signal?.removeEventListener("abort", abort);
        if (typeof outcome === "number") resolve(outcome);
        else reject(outcome);
      };
      if (signal?.aborted === true) return abort();
      signal?.addEventListener("abort", abort, { once: true });
      this.#stream.write(encode(writeLeaseId, id));
    });
  }

  /** Ends the stream once it is idle. Servers disconnect clients that cancel many calls. */
  retire(): void {
    this.#isRetired = true;
    clearTimeout(this.#expiry);
    this.#stopListening();
    if (idle.get(this.#channel) === this) idle.delete(this.#channel);
    if (this.#waiter === undefined) this.#stream.end();
  }

  #answered(bytes: Buffer): void {
    let ttl: number;
    try {
      ttl = readLeaseTtlResponse(new Reader(bytes)).ttl;
    } catch (error) {
      this.#fail(asCallFailure(error));
      return;
    }
    // No message is due while the stream is idle.
    if (this.#waiter === undefined) return;
    if (ttl > 0) this.#waiter(ttl);
    else {
      const error = new KvError("lease-not-found");
      this.#waiter({ error, unexecuted: true, endpointDown: false, permanent: true });
    }
    if (this.#isRetired || idle.has(this.#channel)) this.retire();
    else idle.set(this.#channel, this);
  }

  #fail(failure: CallFailure): void {
    this.retire();
    if (this.#waiter === undefined) return;
    this.#stream.cancel();
    this.#waiter(failure);
  }
}

function serverDown(error: KvError): CallFailure {
  return { error, unexecuted: true, endpointDown: true, permanent: false };
}
