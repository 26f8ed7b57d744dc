import { KvError } from "../api/errors.js";
import type { LeaseId } from "../api/types.js";
import { encode, Reader, readLeaseTtlResponse, writeLeaseId } from "../codec/index.js";
import { aborted } from "./abort.js";
import { asCallFailure, type CallFailure, grpcFailure } from "./call-failure.js";
import type { CallSettings, GrpcChannel } from "./grpc-channel.js";

const PATH = "/etcdserverpb.Lease/LeaseKeepAlive";

/**
 * Renews a lease once on a new stream and returns its TTL in seconds. Rejects with a
 * {@link CallFailure}.
 */
export function leaseKeepAliveOnce(
  channel: GrpcChannel,
  id: LeaseId,
  settings: CallSettings,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const { signal } = settings;
    const stream = channel.bidi(PATH, settings.metadata);
    const settle = (act: () => void, isAnswered = false): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      // End the stream cleanly if possible: servers disconnect clients that cancel many calls.
      if (isAnswered) stream.end();
      else stream.cancel();
      act();
    };
    const fail = (error: KvError, endpointDown: boolean): void => {
      const failure: CallFailure = {
        error,
        unexecuted: true,
        endpointDown,
        permanent: !endpointDown,
      };
      settle(() => reject(failure));
    };
    const timer = setTimeout(
      () => fail(new KvError("timeout", `${channel.address} did not respond in time`), true),
      settings.timeoutMs,
    );
    const abort = (): void => settle(() => reject(aborted(signal)));
    stream.on("data", (bytes) => {
      let ttl: number;
      try {
        ttl = readLeaseTtlResponse(new Reader(bytes)).ttl;
      } catch (error) {
        settle(() => reject(asCallFailure(error)));
        return;
      }
      if (ttl > 0) settle(() => resolve(ttl), true);
      else fail(new KvError("lease-not-found"), false);
    });
    // A renewal may be repeated freely, so whether it was executed does not matter.
    stream.on("error", (error) => settle(() => reject(grpcFailure(error, channel.address))));
    stream.on("end", () =>
      fail(new KvError("unavailable", `${channel.address} closed the connection`), true),
    );
    if (signal?.aborted === true) abort();
    else signal?.addEventListener("abort", abort, { once: true });
    stream.write(encode(writeLeaseId, id));
  });
}
