import type { Client, Connection } from "@flotilla/client";
import type { Command } from "commander";
import type { CredentialFiles } from "./global-options.js";
import type { Output } from "./output/output.js";
import type { Paint } from "./output/terminal.js";
import type { SshOptions } from "./ssh/ssh-options.js";

/** What a command works with. */
export interface Context {
  readonly api: Client;
  /** Opens a raw connection with the endpoints and credentials of `api`. */
  readonly connect: () => Connection;
  /** The node is reached through a unix socket of this computer. */
  readonly isLocal?: boolean;
  /** PEM files by which nodes and their stores are known, and this caller to them. */
  readonly files: CredentialFiles;
  readonly ssh: SshOptions;
  /** What is told on standard output, in the format that was asked for. */
  readonly output: Output;
  readonly paint: Paint;
  /** One line to standard error. */
  readonly warn: (line: string) => void;
}

/** The context of a command that runs, by the options that it was given. */
export type ContextOf = (command: Command) => Context;
