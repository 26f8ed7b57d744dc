import type { ResponderSettings } from "./responder.js";
import type { ClusterRecords, NameTable } from "./table.js";

/** The argument of the name server's process. */
export interface ServerSettings extends ResponderSettings {
  readonly port: number;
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

/** The answer to each {@link Update}. After an error, the server exits. */
export interface Acknowledgement {
  readonly error?: string;
}

/** The server's request for the records of service discovery, which it has not been sent yet. */
export const WANTS_RECORDS = "wants-records";
