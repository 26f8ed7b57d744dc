import { createHash } from "node:crypto";
import { chmodSync, chownSync, mkdtempSync, writeFileSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { Identity } from "../oci/users.js";
import type { ProcessSpec } from "../runtime.js";
import type { Capabilities } from "./capabilities.js";

/** The state needed to enter a running container, even after a daemon restart. */
export interface ContainerState {
  /** The host ID of the container's root; 0 without a user namespace. */
  readonly firstId: number;
  readonly identity: Identity;
  /** Without the variables that the runtime adds. */
  readonly environment: Readonly<Record<string, string>>;
  readonly hostname: string;
  /** It is in a network namespace that the container runtime does not know of. */
  readonly hasJoinedNetwork?: boolean;
  /** It is in the user namespace that owns its prepared network namespace. */
  readonly ownsNetwork?: boolean;
  /** `helper/console.pl` holds its terminal. */
  readonly hasConsole?: boolean;
  /** It is in the IPC and UTS namespaces of a pod, which also owns the range of `firstId`. */
  readonly isInPod?: boolean;
  /** Its processes run under the containers' AppArmor profile. */
  readonly hasAppArmorProfile?: boolean;
  /** The v1 cgroups that its processes join besides the sandbox's. */
  readonly extraCgroups?: readonly string[];
  /** The paths at which it has shares. */
  readonly shares?: readonly string[];
  readonly workingDirectory: string;
  readonly umask?: number;
  readonly capabilities: Capabilities;
  readonly noNewPrivileges: boolean;
  readonly limits: NonNullable<ProcessSpec["limits"]>;
}

/** The names of a sandbox's bundles begin with this. */
export function bundlePrefix(sandbox: string): string {
  return `${createHash("sha256").update(sandbox).digest("hex").slice(0, 16)}-`;
}

/**
 * The directory of one container or entering process, on tmpfs and accessible to root only. It
 * also holds the container runtime's state, so removing it is all the cleanup there is.
 * Small writes are synchronous: on tmpfs they take less time than a trip to the thread pool.
 */
export class Bundle {
  readonly path: string;
  /** The container's name for crun and runc. */
  readonly name: string;
  /** The directory at which `helper/container.pl` assembles mounts in its own namespace. */
  readonly stage: string;
  readonly errorFile: string;
  readonly pidFile: string;
  /** Receives the container's terminal. It exists for as long as that may have output. */
  readonly consoleSocket: string;
  #removal: Promise<void> | undefined;

  constructor(path: string) {
    this.path = path;
    this.name = basename(path);
    this.stage = join(dirname(path), "stage");
    this.errorFile = join(path, "error");
    this.pidFile = join(path, "pid");
    this.consoleSocket = join(path, "tty");
  }

  static create(directory: string, prefix: string): Bundle {
    return new Bundle(mkdtempSync(join(directory, prefix)));
  }

  /** The host PID of the process, once it has started. */
  async pid(): Promise<number | undefined> {
    return readFile(this.pidFile, "utf8").then(Number, () => undefined);
  }

  /** Writes a JSON file and returns its path. */
  write(name: string, value: object): string {
    const path = join(this.path, name);
    writeFileSync(path, JSON.stringify(value), { mode: 0o600 });
    return path;
  }

  /** Writes a file to mount into the container, owned by a host ID, and returns its path. */
  writeMounted(name: string, content: string | Buffer, owner: number, mode: number): string {
    const path = join(this.path, name);
    writeFileSync(path, content);
    chownSync(path, owner, owner);
    chmodSync(path, mode);
    return path;
  }

  saveState(state: ContainerState): void {
    this.write("container.json", state);
  }

  /** Undefined for the bundle of an entering process. */
  async loadState(): Promise<ContainerState | undefined> {
    return readFile(join(this.path, "container.json"), "utf8")
      .then((text) => JSON.parse(text) as ContainerState)
      .catch(() => undefined);
  }

  /** Concurrent calls share one removal. */
  remove(): Promise<void> {
    this.#removal ??= rm(this.path, { recursive: true, force: true }).finally(() => {
      this.#removal = undefined;
    });
    return this.#removal;
  }
}
