import type { Client, Connection, Warning } from "@flotilla/client";
import type { Consent } from "@flotilla/client/internal";
import type { SshOptions } from "@flotilla/client/ssh";
import type { Command } from "commander";
import type { CredentialFiles } from "./options/global-options.js";
import type { Output } from "./output/output.js";
import type { Paint } from "./output/terminal.js";

/** The API client, output and settings that a command uses. */
export interface Context {
  readonly api: Client;
  /** Opens a raw connection with the endpoints and credentials of `api`. */
  readonly connect: () => Connection;
  /** The node is reached through a unix socket of this computer. */
  readonly isLocal?: boolean;
  /** Tells whether an answer came from a machine that has no contact with the store. */
  readonly isStale?: () => boolean;
  /** The PEM files that verify the nodes and the store, and that authenticate this client. */
  readonly files: CredentialFiles;
  readonly ssh: SshOptions;
  /** Writes to standard output in the requested format. */
  readonly output: Output;
  readonly paint: Paint;
  /** The consequences that the user accepts, with `--accept` or at a terminal. */
  readonly consent: Consent;
  /** Prints a line of progress, advice or an error to standard error. A warning goes to `warn`. */
  readonly note: (line: string) => void;
  /** Prints a warning to standard error. */
  readonly warn: (warning: Warning) => void;
}

/** Creates the context of a running command from its options. */
export type ContextOf = (command: Command) => Context;
