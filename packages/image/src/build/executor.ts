import type { ContainerMount, ContainerRoot, ProcessExit } from "@flotilla/runtime-api";

/** A mount of a RUN step. Secrets are bytes, so that an executor can keep them off the disk. */
export type RunMount =
  | Exclude<ContainerMount, { kind: "secret" }>
  | {
      readonly kind: "secret";
      readonly data: Uint8Array;
      readonly path: string;
      readonly uid: number;
      readonly gid: number;
      readonly mode: number;
    };

/** A network namespace that the caller has set up for a build. */
export interface PrivateNetwork {
  readonly namespacePath: string;
  /** The namespace's own IPv4 address. */
  readonly address: string;
  readonly dnsServers: readonly string[];
}

/** The network of RUN steps. */
export type BuildNetwork = "host" | "none" | PrivateNetwork;

/** One RUN step. Its changes go to `root.upper`, in overlayfs format. */
export interface RunRequest {
  readonly root: ContainerRoot;
  readonly argv: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly workingDirectory: string;
  /** `USER[:GROUP]`, by name or number. Empty means root. */
  readonly user: string;
  readonly network: BuildNetwork;
  readonly mounts: readonly RunMount[];
  readonly onOutput: (stream: "stdout" | "stderr", data: Uint8Array) => void;
  readonly signal: AbortSignal | undefined;
}

/** Runs the commands of RUN steps. */
export interface RunExecutor {
  /**
   * Runs a command and returns how it ended. Rejects if the command cannot start, or with the
   * signal's reason. When the promise settles, no process of the step is left.
   */
  run(request: RunRequest): Promise<ProcessExit>;
}
