import type { ExecInput } from "./exec.js";
import type { ImageFailure } from "./images.js";

/** Selects one machine of a global unit. */
export interface MachineQuery {
  /** Machine ID. */
  readonly machine?: string;
}

/** A path to copy from a container. */
export interface CopyFromQuery extends MachineQuery {
  /** A relative path starts at the container's root. Symbolic links are resolved in the container. */
  readonly path: string;
  /** If the path is a symbolic link, copy its target. */
  readonly follow?: boolean;
}

/** A path to copy to in a container. */
export interface CopyToQuery extends MachineQuery {
  /** The directory that receives the archive's entries. */
  readonly path: string;
  /** If the path is no directory, it becomes the archive's only top entry. */
  readonly rename?: boolean;
}

/** A TCP port of a container. */
export interface PortQuery extends MachineQuery {
  readonly port: number;
}

/** A signal for a container's main process. */
export interface PostSignal {
  /** Such as `SIGHUP`. */
  readonly signal: string;
}

/** The time between the stop signal and SIGKILL. */
export interface PutStopTimeout {
  readonly timeoutMs: number;
}

/** The first line of a run's input. It has no fields yet. */
export type PostInput = Readonly<Record<string, never>>;

/** A process of a container, as its machine sees it. */
export interface ProcessInfo {
  readonly pid: number;
  readonly parentPid: number;
  /** The user's ID in the container. */
  readonly uid: number;
  /** Milliseconds since the epoch. */
  readonly startedAt: number;
  readonly cpuMs: number;
  /** The number of its terminal in /dev/pts. */
  readonly terminal?: number;
  readonly argv: readonly string[];
}

/** The last line of a response. Empty lines before it are keepalives. */
export type ContainerOutcome = ImageFailure | { readonly type: "done"; readonly result: null };

/** The routes for a container's processes and files. Its machine answers them. */
export interface ContainerRoutes {
  /** Streams a path of a running or stopped container. The connection is cut if the archive is incomplete. */
  "GET /flotilla/v1/units/:name/archive": {
    role: "deploy";
    query: CopyFromQuery;
    gives: string;
    stream: "application/x-tar";
  };
  /** Extracts the body, a tar archive, in a running or stopped container. */
  "PUT /flotilla/v1/units/:name/archive": {
    role: "deploy";
    query: CopyToQuery;
    upload: "application/octet-stream";
    gives: ContainerOutcome;
    stream: "application/x-ndjson";
  };
  /**
   * Connects to a TCP port at a container's address. The body is sent there while the response streams
   * what comes back. The response is 409 if the container does not run or does not accept the connection.
   */
  "POST /flotilla/v1/units/:name/port": {
    role: "deploy";
    query: PortQuery;
    upload: "application/octet-stream";
    gives: string;
    stream: "application/octet-stream";
  };
  /** Lists a container's processes. Their arguments may be confidential. */
  "GET /flotilla/v1/units/:name/processes": {
    role: "deploy";
    query: MachineQuery;
    gives: ProcessInfo[];
  };
  /** Signals a container's main process. After SIGKILL it is not restarted. The response is 409 if it has none. */
  "POST /flotilla/v1/units/:name/signal": {
    role: "deploy";
    query: MachineQuery;
    takes: PostSignal;
    gives: null;
  };
  /** Replaces a running container's stop timeout for its next stop. */
  "PUT /flotilla/v1/units/:name/stop-timeout": {
    role: "deploy";
    query: MachineQuery;
    takes: PutStopTimeout;
    gives: null;
  };
  /** Feeds an interactive run, once that is attached. The end of the body closes its standard input. */
  "POST /flotilla/v1/units/:name/input": {
    role: "deploy";
    takes: PostInput;
    following: ExecInput;
    gives: ContainerOutcome;
    stream: "application/x-ndjson";
  };
}
