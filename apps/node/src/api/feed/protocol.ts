import type { Readable } from "node:stream";
import * as v from "valibot";

/** The worker sends lines of {@link FeedRequest}, and the manager lines of records and {@link BatchEnd}. */
export const FEED_ROUTE = "GET /flotilla/v1/local/feed";

/**
 * The version of the rules for who follows a record. Raise it if workers start to read records that
 * older managers would not send them. Those managers then refuse, and the worker follows the store.
 */
export const FEED_VERSION = 1;

const count = v.pipe(v.number(), v.integer(), v.minValue(0));
const pingMs = v.pipe(count, v.minValue(100), v.maxValue(600_000));

/** A worker's later lines. */
export const FeedRequestSchema = v.object({
  /** Asks for a batch once the manager's view has this revision. */
  revision: v.optional(count),
  /** Replaces the topics that the worker follows beyond its own. */
  included: v.optional(v.object({ version: count, topics: v.array(v.string()) })),
  /** Changes the interval of pings. */
  pingMs: v.optional(pingMs),
});

/** A worker's first line. */
export const FeedOpeningSchema = v.object({
  ...FeedRequestSchema.entries,
  version: count,
  machine: v.string(),
  /** The folders of the kinds that the worker follows. The manager must know them all. */
  folders: v.array(v.string()),
  /** Always true. Without it, a manager of 0.7.0 sends the records of all machines. */
  peersOnly: v.optional(v.boolean()),
  /** The interval of the empty lines that show that the manager is alive and has the store. */
  pingMs,
  /** Asks for the changes since an earlier feed instead of a listing. */
  resume: v.optional(
    v.object({
      /** The milliseconds since that feed was opened. */
      ageMs: count,
      /** The key and the revision of each record that the worker has. */
      held: v.array(v.tuple([v.string(), count])),
    }),
  ),
});

/** See {@link FeedRequestSchema}. */
export type FeedRequest = v.InferOutput<typeof FeedRequestSchema>;
/** See {@link FeedOpeningSchema}. */
export type FeedOpening = v.InferOutput<typeof FeedOpeningSchema>;

/** Ends a batch. The first batch is the listing, unless it resumes. */
export interface BatchEnd {
  readonly revision: number;
  /** The version of the worker's topics that the batch covers. */
  readonly included: number;
  /** The first batch has only the differences from the records that the worker holds. */
  readonly resumed?: true;
}

/** The longest line, in characters. A record has at most 4 MiB, which escaping can double. */
const LINE_MAX = 16 * 2 ** 20;

/** Yields the lines that each chunk completes. A listing has too many to await each. */
export async function* lineGroups(stream: Readable): AsyncGenerator<string[]> {
  let rest = "";
  for await (const chunk of stream.setEncoding("utf8") as AsyncIterable<string>) {
    const lines = chunk.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    if (rest.length > LINE_MAX) throw new Error("a line of the feed is too long");
    yield lines;
  }
}
