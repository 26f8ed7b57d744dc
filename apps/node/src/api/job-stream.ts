import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { RunProgress } from "@flotilla/client";
import { NodeError } from "../errors.js";
import { JobError, toJobError } from "../job-error.js";
import { keepAlive } from "./heartbeat.js";
import { discardBody, letClientClose } from "./lingering-close.js";
import { noteOutcome } from "./observed-request.js";
import { filteredError, filteredValue } from "./response-filter.js";
import type { JobResponse } from "./responses.js";

/** The longest first line of an upload, in bytes. */
const HEAD_LIMIT = 16 * 1024 * 1024;
/** Progress is dropped and counted while this many bytes wait for a slow reader. */
const BACKLOG_LIMIT = 8 * 1024 * 1024;

/** Reports progress. The promise resolves when the reader has caught up, and never rejects. */
export type Report = (event: RunProgress) => Promise<void>;

/** Returns the request's body. Abandoning it leaves the connection open for an error report. */
export function bodyOf(request: IncomingMessage): AsyncIterable<Uint8Array> {
  return request.iterator({ destroyOnReturn: false });
}

interface Upload {
  readonly head: unknown;
  readonly upload: AsyncIterable<Uint8Array>;
}

const uploads = new WeakMap<IncomingMessage, Promise<Upload>>();

/**
 * Reads a body that is one line of JSON, optionally followed by raw bytes. A second call gets the
 * same result. `read` reads the raw bytes.
 */
export async function splitUpload(
  request: IncomingMessage,
  read: typeof bodyOf = bodyOf,
): Promise<Upload> {
  const reading = uploads.get(request) ?? readHead(request, read);
  uploads.set(request, reading);
  const result = await reading;
  noteOutcome(request, { body: result.head });
  return result;
}

async function readHead(request: IncomingMessage, read: typeof bodyOf): Promise<Upload> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  let rest: Uint8Array | undefined;
  for await (const chunk of bodyOf(request)) {
    const end = chunk.indexOf(0x0a);
    chunks.push(end === -1 ? chunk : chunk.subarray(0, end));
    if (end !== -1) {
      rest = chunk.subarray(end + 1);
      break;
    }
    size += chunk.length;
    if (size > HEAD_LIMIT) throw new JobError("bad-request", "the options are larger than 16 MiB");
  }
  async function* upload(): AsyncGenerator<Uint8Array> {
    if (rest === undefined) return;
    if (rest.length > 0) yield rest;
    yield* read(request);
  }
  try {
    return { head: JSON.parse(Buffer.concat(chunks).toString("utf8")), upload: upload() };
  } catch {
    throw new JobError("bad-request", "the first line of the body is not JSON");
  }
}

/** Responds with the progress of `work` as lines of JSON, then with its result or its error. */
export async function streamJob<T>(
  response: JobResponse<T>,
  work: (report: Report) => Promise<NoInfer<T>>,
): Promise<void> {
  const closed = new AbortController();
  const { signal } = closed;
  response.once("close", () => closed.abort());
  letClientClose(response);
  response.writeHead(200, { "content-type": "application/x-ndjson" }).flushHeaders();
  const heartbeats = keepAlive(response);
  let isOver = false;
  let drained: Promise<unknown> | undefined;
  let dropped = 0;
  const reportDropped = (): void => {
    if (dropped === 0) return;
    const text = `${dropped} pieces of output are missing here, because they were read too slowly`;
    response.write(`${JSON.stringify({ type: "warning", text } satisfies RunProgress)}\n`);
    dropped = 0;
  };
  const report: Report = async (event) => {
    if (isOver || signal.aborted) return;
    if (response.writableLength > BACKLOG_LIMIT) return void dropped++;
    reportDropped();
    if (response.write(`${JSON.stringify(event)}\n`)) return;
    drained ??= once(response, "drain", { signal })
      .catch(() => undefined)
      .finally(() => {
        drained = undefined;
      });
    await drained;
  };
  const last = await work(report).then(
    (result) => ({ type: "done", result: filteredValue(response, result) }),
    (error: unknown) => {
      noteOutcome(response.req, { error });
      const { code, message, hint } = toJobError(error);
      const { diagnostics, consequences } = NodeError.is(error) ? error : {};
      return {
        type: "error",
        error: filteredError(response, { code, message, hint, diagnostics, consequences }),
      };
    },
  );
  isOver = true;
  heartbeats[Symbol.dispose]();
  reportDropped();
  response.write(`${JSON.stringify(last)}\n`);
  // A relay that closes while the client still sends would reset the connection before that line.
  const { req: request } = response;
  if (!request.complete && !signal.aborted) {
    await once(discardBody(request), "end", { signal }).catch(() => undefined);
  }
  response.end();
}
