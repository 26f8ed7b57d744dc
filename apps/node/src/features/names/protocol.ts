import type { ListenSettings } from "./listeners.js";
import type { ResponderSettings } from "./responder.js";
import type { ClusterRecords, NameTable } from "./table.js";

/** The argument of the name server's process. */
export interface ServerSettings extends ResponderSettings, ListenSettings {
  /** Holds the ID of the newest server's process. The others exit. */
  readonly pidFile: string;
}

/** A message from the daemon to the name server. An absent part is unchanged. */
export interface Update {
  readonly table?: NameTable;
  readonly cluster?: ClusterRecords;
  /** The main processes of the containers. Without a daemon, the server runs while one of them does. */
  readonly pids?: readonly number[];
}

/** The counts of a name server since its start, each by source address. */
export interface Counts {
  /** Datagrams above a container's share that were read. Their senders are the ones that lose others. */
  readonly overflowed: Readonly<Record<string, number>>;
  /** Forwarded queries and TCP connections that a limit turned away. */
  readonly refused: Readonly<Record<string, number>>;
}

/** The answer to each {@link Update}. After an error, the server exits. */
export interface Acknowledgement {
  readonly error?: string;
  readonly counts?: Counts;
}

/** The server's request for the records of service discovery, which it has not been sent yet. */
export const WANTS_RECORDS = "wants-records";
