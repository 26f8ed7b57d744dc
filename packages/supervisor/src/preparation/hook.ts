import type { UnitModel } from "@flotilla/units";
import type { ContainerDevice, ContainerMount, ImageIsolation, RuntimeHook } from "../runtime.js";
import type { ExecOptions } from "../types.js";

/** The service that a hook prepares. */
export interface PreparationRequest {
  readonly name: string;
  readonly model: UnitModel;
  /** The unit file as it was loaded. */
  readonly content: string;
  /** The image that an earlier hook has prepared. */
  readonly image?: PreparedImage | undefined;
  /** The files that an earlier hook has prepared. */
  readonly files?: PreparedFiles | undefined;
  /** The volumes that an earlier hook has provided. */
  readonly volumes?: readonly PreparedVolume[] | undefined;
  /** No command will run: only the container's files are needed, for a copy. */
  readonly filesOnly?: boolean | undefined;
  /** Aborts when the unit is stopped. The stop does not wait for the hook. */
  readonly signal: AbortSignal;
  /** Reports progress in one line, for the unit's status. Frequent reports are coalesced. */
  readonly progress: (text: string) => void;
}

/** The `config` object of an OCI or Docker image configuration. */
export interface ImageRunConfig {
  readonly Entrypoint?: readonly string[] | null | undefined;
  readonly Cmd?: readonly string[] | null | undefined;
  readonly Env?: readonly string[] | null | undefined;
  readonly User?: string | null | undefined;
  readonly WorkingDir?: string | null | undefined;
  readonly StopSignal?: string | null | undefined;
  readonly Volumes?: Readonly<Record<string, object>> | null | undefined;
  readonly ExposedPorts?: Readonly<Record<string, object>> | null | undefined;
  readonly Healthcheck?: ImageHealthcheck | null | undefined;
}

/** Docker's health check. Times are nanoseconds; 0 means the default. */
export interface ImageHealthcheck {
  readonly Test?: readonly string[] | null | undefined;
  readonly Interval?: number | undefined;
  readonly Timeout?: number | undefined;
  readonly StartPeriod?: number | undefined;
  readonly StartInterval?: number | undefined;
  readonly Retries?: number | undefined;
}

/** An unpacked image and the place for one container's changes. */
export interface PreparedImage {
  /** The manifest digest, for the journal. */
  readonly digest: string;
  /** The unpacked layers, topmost first, as in overlayfs's `lowerdir`. */
  readonly lowerDirectories: readonly string[];
  /** The runtime makes `upper` and `work` in it. It may hold the changes of an earlier run. */
  readonly writableDirectory: string;
  /** The changes must survive a crash of the machine, at the cost of a sync when the run ends. */
  readonly isDurable?: boolean | undefined;
  readonly config: ImageRunConfig;
  /** The image's own restrictions. A setting of the unit takes precedence. */
  readonly isolation?: ImageIsolation | undefined;
  /**
   * The image's ID in the runtime's Docker Engine. The container then joins the engine's default
   * network in place of the cluster's, and the engine publishes its ports.
   */
  readonly engineImage?: string | undefined;
}

/** A read-only file that only the unit's processes see. */
export interface PreparedFile {
  /** The absolute path, as the unit sees it. */
  readonly path: string;
  readonly content: Uint8Array;
  /** 0o400 by default. */
  readonly mode?: number | undefined;
  /** The unit's user and group by default. In a container, the IDs are the container's. */
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
}

/** Credentials and files for a process or a container. The supervisor writes and mounts them. */
export interface PreparedFiles {
  /**
   * A directory on tmpfs for this unit alone, whose parents are searchable by every user. The
   * supervisor writes the contents below it and nowhere else. The hook removes it in `release`.
   */
  readonly directory: string;
  /** Files in `$CREDENTIALS_DIRECTORY`, by name. They override the unit's own of the same name. */
  readonly credentials?: Readonly<Record<string, Uint8Array>> | undefined;
  readonly mounts?: readonly PreparedFile[] | undefined;
}

/** A network namespace that a hook has set up for a container. */
export interface PreparedNetwork {
  /** A bind mount of the namespace, whose interfaces are up and have their addresses and routes. */
  readonly namespacePath: string;
  /** The container's IPv4 address. It appears in the unit's status and in its /etc/hosts. */
  readonly address: string;
  /** The address for /etc/hosts instead, if the container knows itself by another. */
  readonly ownAddress?: string;
  /** The host's address as the container sees it, for `AddHost=NAME:host-gateway`. */
  readonly gateway: string;
  /** The name servers for /etc/resolv.conf. */
  readonly dnsServers: readonly string[];
}

/** A file or directory of the host that a hook has provided as a container's volume. */
export interface PreparedVolume {
  readonly source: string;
  readonly destination: string;
  readonly readOnly: boolean;
  /** If `source` is empty, it is filled from the image first. */
  readonly populate: boolean;
  /** The start fails if `source` leads through a symbolic link by then. */
  readonly noLinks?: boolean;
}

/** A file or directory of the host that replaces one of a container's mounts. */
export type PreparedReplacement = Pick<PreparedVolume, "source" | "destination" | "readOnly">;

/** The additions to a container for its `cdiDevices`. */
export interface PreparedDevices {
  readonly nodes: readonly ContainerDevice[];
  /** The unit's own mounts take precedence. */
  readonly mounts: readonly ContainerMount[];
  readonly hooks: readonly RuntimeHook[];
  /** Supplementary groups of the main process. */
  readonly groups: readonly number[];
}

/** The result of a hook. Its contents never appear in the journal or the handover state. */
export interface Prepared {
  /** Overrides the unit's variables. In a container unit, only the container gets them. */
  readonly environment?: Readonly<Record<string, string>> | undefined;
  /** One hook at most may return it. */
  readonly files?: PreparedFiles | undefined;
  /** Required if the model has a `container`. */
  readonly image?: PreparedImage | undefined;
  /** Without it, a container that does not have Network=host gets only a loopback interface. */
  readonly network?: PreparedNetwork | undefined;
  /** Required if the model's `container` has `volumes`. */
  readonly volumes?: readonly PreparedVolume[] | undefined;
  /** Paths of the host that a container gets in place of its other mounts at these destinations. */
  readonly replacements?: readonly PreparedReplacement[] | undefined;
  /** Required if the model's `container` has `cdiDevices`. */
  readonly devices?: PreparedDevices | undefined;
  /** The container or pod fails to start if it cannot have a user namespace, whatever its UserNS=. */
  readonly requiresUserNamespace?: boolean | undefined;
  /** Existing files or FIFOs to which a container's main process appends, in place of the journal. */
  readonly output?: { readonly stdout: string; readonly stderr: string } | undefined;
  /** A FIFO for the main process's standard input, or a terminal for all three of its streams. */
  readonly input?: Pick<ExecOptions, "stdin" | "terminal"> | undefined;
}

/** Provides something that a service needs before it starts, such as an image or a secret. */
export interface PreparationHook {
  readonly name: string;
  /**
   * Returns whether a unit needs this hook; all units do by default. A unit that needs no hook
   * skips the preparation phase.
   */
  applies?(model: UnitModel): boolean;
  /**
   * Runs before each start and restart, in the order of the hooks. Resolves to undefined if the unit
   * needs nothing. A rejection fails the unit with the error's message, and Restart= applies.
   */
  prepare(request: PreparationRequest): Promise<Prepared | undefined>;
  /**
   * Runs in the background for a unit that an earlier supervisor left running; `prepare` runs if it
   * is absent. It must leave in place what the processes use. A rejection never stops the unit: later
   * commands, such as ExecStop= and `exec`, then run without the hook's environment.
   */
  adopt?(request: PreparationRequest): Promise<Prepared | undefined>;
  /**
   * Runs in reverse order after the unit's last process exits, or after a failed or aborted
   * preparation has settled. The unit's next `prepare` waits for it; a stop does not. It is not
   * called for units that ended while no supervisor ran.
   */
  release?(name: string): Promise<void>;
}
