/** An autofs mount point, whose file system is mounted on first access (systemd.automount(5)). */
export interface AutomountSpec {
  /** Unique on the machine. An existing one with this ID, left by an earlier client, is reused. */
  readonly id: string;
  /** The mount point, which must exist. */
  readonly path: string;
  /** Additional autofs options, such as `strictexpire`. */
  readonly options?: string;
  /** The file system is idle after this long without use. If absent, it never is. */
  readonly idleMs?: number;
}

/** A mount or unmount request from the kernel. At most one of each kind is pending. */
export interface AutomountRequest {
  /** Whether the file system should be mounted or unmounted. */
  readonly wants: "mount" | "unmount";
  /** The accessing process, or 0 if the kernel made the request. */
  readonly pid: number;
  /** Releases all blocked processes. If the request failed, they get ENODEV. */
  settle(isTrue: boolean): Promise<void>;
}

/** Callbacks for an automount point. */
export interface AutomountEvents {
  /** Called for each request. An unsettled request is repeated to the runtime's next client. */
  wanted(request: AutomountRequest): void;
  /** Called if another process unmounts the automount point. Accesses no longer block. */
  unmounted(): void;
  /** Called if the runtime loses the automount point. Accesses block until it is recreated. */
  lost(): void;
}

/** An automount that the runtime holds. */
export interface Automount {
  /** Asks the kernel to request an unmount if the file system is idle. */
  expire(): Promise<void>;
  /**
   * Unmounts the automount point and its file system, even if busy. Blocked processes get an error.
   */
  close(): Promise<void>;
}
