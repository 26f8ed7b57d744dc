import type { ListenSettings } from "./listeners.js";
import type { ResponderSettings } from "./responder.js";
import type { ClusterRecords, NameTable } from "./table.js";
import type { TableChanges } from "./table-changes.js";

/** The argument of the name server's process. */
export interface ServerSettings extends ResponderSettings, ListenSettings {
  /** Holds the ID of the newest server's process. The others exit. */
  readonly pidFile: string;
}

/** The state that a name server answers with. No part of it is changed in place. */
export interface ServerState {
  readonly table: NameTable;
  readonly cluster?: ClusterRecords;
  /** The main processes of the containers. Without a daemon, the server runs while one of them does. */
  readonly pids: readonly number[];
}

/** A message from the daemon to the name server. An absent part is unchanged. */
export interface Update extends Partial<Omit<ServerState, "table">> {
  readonly table?: TableChanges;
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
