import { KvError } from "@flotilla/kv-client";
import { encode, Reader, readWatchResponse, writeWatchRequest } from "@flotilla/kv-client/internal";
import type { HttpCall } from "../gateway/gateway.js";
import type { BidiMethod } from "../rpc/rpc.js";
import { eventJson, isVisibleTo, type KeyEvent, keyEvents } from "./events.js";
import { EVERYTHING } from "./layout.js";
import type { KeyRequest } from "./request.js";

interface Decoded {
  readonly events: readonly KeyEvent[];
  /** Why the store ended the watch; undefined if it continues. */
  readonly cancelled: string | undefined;
}

/** All v2 watchers get the same messages, which are decoded once. */
const DECODED = new WeakMap<Uint8Array, Decoded>();

function decode(message: Uint8Array): Decoded {
  const known = DECODED.get(message);
  if (known !== undefined) return known;
  const { events, canceled, cancelReason } = readWatchResponse(new Reader(message));
  const decoded = { events: keyEvents(events), cancelled: canceled ? cancelReason : undefined };
  DECODED.set(message, decoded);
  return decoded;
}

/** Options of {@link watchNode}. */
export interface NodeWatch {
  readonly call: HttpCall;
  readonly request: KeyRequest;
  readonly startRevision: number;
  /** The store's revision when the request arrived. */
  readonly revision: number;
  /** Sends the response headers, once the store has accepted the watch. */
  readonly begin: () => void;
}

/**
 * Writes the first matching event to the response, or all of them with `stream`. It watches the whole
 * tree, because the removal of any parent concerns it too. Rejects with KvError if the store ends it.
 */
export async function watchNode(
  method: BidiMethod,
  { call, request, startRevision, revision, begin }: NodeWatch,
): Promise<void> {
  const { response, signal, commonName, policy, address } = call;
  let isOver = false;
  let finish = (_error?: KvError): void => {};
  const ended = new Promise<void>((resolve, reject) => {
    finish = (error) => {
      isOver = true;
      if (error === undefined) resolve();
      else reject(error);
    };
  });
  const write = (message: Uint8Array): boolean => {
    if (isOver) return true;
    const { events, cancelled } = decode(message);
    if (cancelled !== undefined) {
      finish(
        cancelled === "" ? new KvError("compacted") : new KvError("permission-denied", cancelled),
      );
      return true;
    }
    if (!response.headersSent) begin();
    for (const event of events) {
      if (isOver || !isVisibleTo(event, request, revision)) continue;
      response.write(`${JSON.stringify(eventJson(event, Date.now()))}\n`);
      if (!request.stream) finish();
    }
    return !response.writableNeedDrain;
  };
  // The stream carries a single request, so there is nothing to pause or account for.
  const ignore = (): void => {};
  const handler = method.open({
    signal,
    commonName,
    policy,
    address,
    metadata: (name) => call.metadata(name),
    write,
    end: finish,
    keeps: ignore,
    pause: ignore,
    resume: ignore,
  });
  response.on("drain", () => handler.drained());
  signal.addEventListener("abort", () => finish(), { once: true });
  try {
    if (signal.aborted) return;
    const unused = { progressNotify: false, noPut: false, noDelete: false, fragment: false };
    const create = { ...EVERYTHING, ...unused, startRevision, prevKv: true, watchId: 0 };
    handler.message(encode(writeWatchRequest, { type: "create", request: create }));
    await ended;
  } finally {
    isOver = true;
    handler.closed();
  }
}
