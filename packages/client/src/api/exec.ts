/** The size of a terminal, in characters. */
export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

/** A command to run in a service's execution environment. */
export interface PostExec {
  /**
   * The program (an absolute path, or a name in PATH) and its arguments. No shell interprets them.
   */
  readonly argv: readonly string[];
  /** The machine ID, for a unit that runs on several machines. Default: any of them. */
  readonly machine?: string;
  /** `NAME|UID[:GROUP]` in place of the service's. Only for a container. */
  readonly user?: string;
  /** Variables to add to the service's. */
  readonly environment?: Readonly<Record<string, string>>;
  /** An absolute path in place of the service's. Only for a container. */
  readonly workingDirectory?: string;
  /** Allocates a terminal. All output then arrives as `stdout`. */
  readonly terminal?: TerminalSize & {
    /** The terminal type, as in $TERM. Default: `xterm`. */
    readonly kind?: string;
  };
}

/** Input for a running command. */
export type ExecInput =
  | {
      readonly type: "input";
      /** Base64-encoded bytes. A terminal treats them as typed input. */
      readonly data: string;
    }
  /** Resizes the command's terminal. */
  | ({ readonly type: "resize" } & TerminalSize)
  | {
      readonly type: "signal";
      /** The signal's name, such as `SIGINT`. */
      readonly signal: string;
    };

/** A chunk of the command's output or, as the last message, its exit status. */
export type ExecOutput =
  | {
      readonly type: "output";
      readonly stream: "stdout" | "stderr";
      /** Base64-encoded bytes. */
      readonly data: string;
    }
  | {
      readonly type: "end";
      /** The exit code, if the command exited. */
      readonly code?: number;
      /** The signal that killed the command, such as `SIGKILL`. */
      readonly signal?: string;
      /**
       * Why the command could not start; `code` is then systemd's exit code, such as 203 for a
       * missing program. Without `code` and `signal`, why it was aborted, for example because its
       * input was unreadable.
       */
      readonly reason?: string;
      /** A background process still had the output open. What it writes from now on is lost. */
      readonly truncated?: boolean;
    };
