import { ClientError, type JournalLine, type JournalQuery } from "@flotilla/client";
import { logTime, logTimeText, ownLinesOf, UNREADABLE_LOG } from "@flotilla/client/internal/docker";
import { limited } from "../../../limited.js";
import { departuresOf } from "../../../state/placement/departures.js";
import type { Entry } from "../view/entries.js";
import {
  type DockerCall,
  DockerError,
  type Endpoint,
  findContainer,
  flag,
  readingApi,
  timeOf,
} from "./call.js";
import { frameOf, send, streamType } from "./frames.js";

/** The journal counts the supervisor's lines too, so this many more are read for `tail`. */
const TAIL_MARGIN = 100;
/** A longer tail is not kept in memory to cut it, and so can have up to the margin more lines. */
const TAIL_MAX = 10_000;
const TIMER_MS_MAX = 2 ** 31 - 1;

type Batches = AsyncIterable<readonly JournalLine[]>;

/** `GET /containers/ID/logs`. */
export const logs: Endpoint = async (call) => {
  const { response, query, catalog, signal } = call;
  const streams = (["stdout", "stderr"] as const).filter((name) => flag(call, name));
  if (streams.length === 0) {
    throw new DockerError(400, "Bad parameters: you must choose at least one stream");
  }
  const entry = findContainer(call);
  if (entry.details.section.discardsOutput) throw new DockerError(501, UNREADABLE_LOG);
  const { id, startedAt, dockerState } = entry.details;
  const isTerminal = entry.hasTerminal;
  const earliest = timeOf(call, "since") ?? 0n;
  const latest = timeOf(call, "until") ?? Infinity;
  const hasTimes = flag(call, "timestamps");
  response.setHeader("Content-Type", streamType(isTerminal, call.minor));

  async function print(batches: Batches): Promise<void> {
    for await (const batch of batches) {
      const frames = batch.flatMap((line) => {
        const stream = streams.find((one) => one === line.source);
        const time = logTime(line);
        if (stream === undefined || time < earliest || time > latest) return [];
        const prefix = hasTimes ? `${logTimeText(line)} ` : "";
        const text = `${prefix}${line.message.replace(/\n$/, "")}\n`;
        return frameOf(stream, Buffer.from(text), isTerminal);
      });
      if (frames.length > 0) await send(response, Buffer.concat(frames), signal);
    }
  }

  const read = journalReader(call, entry, Number(earliest / 1_000_000n));
  const tail = /^\d+$/.test(query.get("tail") ?? "") ? Number(query.get("tail")) : undefined;
  const past = read(tail === undefined ? {} : { lines: tail + TAIL_MARGIN }, signal);
  await print(tail === undefined || tail > TAIL_MAX ? past : lastLines(past, tail)).catch(
    (error: unknown) => {
      if (!hasNeverStarted(call, entry, error)) throw error;
    },
  );
  const leftMs = Math.ceil(Number(latest) / 1e6) - Date.now();
  if (flag(call, "follow") && dockerState === "running" && leftMs > 0) {
    response.flushHeaders();
    const exited = new AbortController();
    const until = AbortSignal.any([
      leftMs > TIMER_MS_MAX ? signal : limited(signal, leftMs),
      exited.signal,
    ]);
    const hasExited = ({ details, isLeaving }: Entry): boolean =>
      !isLeaving && (details.dockerState !== "running" || details.startedAt !== startedAt);
    const end = (): void => exited.abort();
    catalog.until(id, hasExited, until).then(end, end);
    await print(read({ follow: true }, until))
      .catch((error: unknown) => until.aborted || Promise.reject(error))
      .finally(end);
    // The last lines may be written after the report of the exit. The unit may be gone by now.
    await print(read({}, signal)).catch(() => undefined);
  }
  response.end();
};

/** Tells whether a read has failed only because no machine has had the container. Its log is then empty. */
function hasNeverStarted({ backend }: DockerCall, { details }: Entry, error: unknown): boolean {
  const hasNoMachine = ClientError.is(error) && error.code === "not-found";
  return hasNoMachine && departuresOf(backend.view, details.unit.name).length === 0;
}

/** Returns a function that yields the container's own lines, apart from those that it has yielded before. */
function journalReader(call: DockerCall, entry: Entry, sinceMs: number) {
  const { machine, details } = entry;
  let last: JournalLine | undefined;
  return async function* read(query: JournalQuery, signal: AbortSignal): Batches {
    // A container that has no machine has left no lines that could be found.
    if (machine === undefined && details.dockerState === "created") return;
    const seen = last;
    const isNew = ({ timestamp, cursor }: JournalLine): boolean =>
      seen === undefined || timestamp > seen.timestamp || cursor > seen.cursor;
    const since = seen?.timestamp ?? sinceMs;
    const whole = {
      ...query,
      ...ownLinesOf(details),
      ...(machine && { machine }),
      ...(since > 0 && { since }),
    };
    const api = readingApi(call, entry);
    for await (const batch of api.journalBatches(details.unit.name, whole, { signal })) {
      last = batch.at(-1) ?? last;
      yield batch.filter((line) => line.source !== "supervisor" && isNew(line));
    }
  };
}

async function* lastLines(batches: Batches, count: number): Batches {
  const all: JournalLine[] = [];
  for await (const batch of batches) for (const line of batch) all.push(line);
  if (count > 0) yield all.slice(-count);
}
