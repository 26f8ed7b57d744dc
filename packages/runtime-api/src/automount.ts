/** A directory that gets its file system when somebody looks there (systemd.automount(5)), by the kernel's autofs. */
export interface AutomountSpec {
  /** Unique on the machine. One of this name that an earlier user of the runtime made is used again. */
  readonly id: string;
  /** The directory; it is there. */
  readonly path: string;
  /** More options of the kernel's autofs, such as `strictexpire`. */
  readonly options?: string;
  /** A file system that nobody has used for so long is idle; without, none ever is. */
  readonly idleMs?: number;
}

/** What the kernel has somebody wait for: one wish of each kind at a time. */
export interface AutomountWish {
  /** That there is a file system, or that it is gone. */
  readonly wants: "mount" | "unmount";
  /** The process that looks there; 0 where the kernel itself asks. */
  readonly pid: number;
  /** Lets everybody go who waits for it. Where it has not come true they find no device (ENODEV). */
  settle(isTrue: boolean): Promise<void>;
}

/** What becomes of an automount. */
export interface AutomountEvents {
  /** One that nobody has settled yet is told again to the next user of the runtime. */
  wanted(wish: AutomountWish): void;
  /** Somebody else has unmounted it: nobody waits there any more. */
  unmounted(): void;
  /** The runtime has lost it. Who looks there waits until it is made again. */
  lost(): void;
}

/** An automount that the runtime holds. */
export interface Automount {
  /** Has the kernel look whether the file system is idle: then it wants it unmounted. */
  expire(): Promise<void>;
  /** Unmounts it with what is mounted over it, also what is in use. Whoever waits gets an error. */
  close(): Promise<void>;
}
