/** The host name of the application. */
export const HOST_NAME = "shop.test";
export const UPLOAD_BYTES = 4_096;

/** One request, as its client saw it. */
export interface Write {
  readonly id: string;
  readonly sentAt: string;
  /** The address that accepted the connection, or the last one that was tried. */
  readonly server: string;
  readonly waitMs: number;
  /** The status and body of the response, or the connection's error. Undefined after a success. */
  readonly failure?: string | undefined;
}

/** The application's answer to `GET /orders`. */
export interface Stored {
  readonly version: number;
  /** Only an application that uses the databases has rows and items. */
  readonly rows?: readonly string[];
  readonly items?: readonly string[];
  /** Sizes in bytes, by ID. A repeated upload is appended. */
  readonly uploads: Readonly<Record<string, number>>;
}

/** The figures of some writes. */
export interface Tally {
  readonly writes: number;
  /** Failures with a transaction or a Redis command in progress. */
  readonly interrupted: number;
  /** All other failures. */
  readonly failed: number;
  /** Acknowledged writes that lack their row, list item or file. */
  readonly lost: number;
  readonly doubled: number;
  readonly longestWaitMs: number;
}

/** Compares the client's view with what the application has stored. */
export function tally(writes: readonly Write[], stored: Stored): Tally {
  const databases = [stored.rows, stored.items].filter((ids) => ids !== undefined).map(countEach);
  const copies = ({ id }: Write): number[] => [
    ...databases.map((counts) => counts.get(id) ?? 0),
    (stored.uploads[id] ?? 0) / UPLOAD_BYTES,
  ];
  const acknowledged = writes.filter(({ failure }) => failure === undefined);
  const interrupted = writes.filter(({ failure }) =>
    failure?.startsWith("500 InterruptedTransaction:"),
  );
  return {
    writes: writes.length,
    interrupted: interrupted.length,
    failed: writes.length - acknowledged.length - interrupted.length,
    lost: acknowledged.filter((write) => Math.min(...copies(write)) < 1).length,
    doubled: writes.filter((write) => Math.max(...copies(write)) > 1).length,
    longestWaitMs: Math.max(0, ...writes.map(({ waitMs }) => waitMs)),
  };
}

function countEach(ids: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const id of ids) counts.set(id, (counts.get(id) ?? 0) + 1);
  return counts;
}
