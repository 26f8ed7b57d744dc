/** A socket or FIFO that a unit is activated by (systemd.socket(5)), or a path (systemd.path(5)). */
export interface ListenerSpec {
  /** Unique on the machine. An existing one with this ID, left by an earlier client, is reused. */
  readonly id: string;
  readonly type:
    | "stream"
    | "datagram"
    | "seqpacket"
    | "fifo"
    /** An existing character device, or a file in /proc or /sys. */
    | "special"
    /** A message queue (mq_overview(7)) whose name is the path. */
    | "queue"
    /**
     * Triggers when the path, or an entry in that directory, is created, removed or closed after
     * writing. The path need not exist.
     */
    | "changes"
    /** Like `changes`, and also triggers on every write. */
    | "writes";
  readonly address: /** A leading `@` marks an abstract name. */
    | { readonly family: "unix"; readonly path: string }
    /** The host may have an interface suffix: `fe80::1%eth0`. */
    | { readonly family: "inet" | "inet6"; readonly host: string; readonly port: number }
    /** A socket between virtual machines and their host (vsock(7)). */
    | { readonly family: "vsock"; readonly cid: number; readonly port: number }
    /** A netlink(7) protocol and its multicast groups. */
    | { readonly family: "netlink"; readonly protocol: number; readonly groups: number };
  /** The mode of a socket file or FIFO. Default 0o666. */
  readonly mode?: number;
  /** 4096 by default. */
  readonly backlog?: number;
  /** In place of TCP or UDP. */
  readonly protocol?: "sctp" | "udplite";
  /**
   * Socket options by their names in socket(7), ip(7), ipv6(7), netlink(7) and tcp(7), or
   * `F_SETPIPE_SZ` for a FIFO, applied in order. Failure to set SO_BINDTODEVICE or IPV6_V6ONLY is
   * fatal. Other failures are listed in `Listener.refusedOptions`.
   */
  readonly options?: Readonly<Record<string, number | string>>;
  /** Opens a special file for writing too. Default: read-only. */
  readonly writable?: boolean;
  /** The limits of a new message queue. Default: the kernel's. */
  readonly queue?: { readonly messages: number; readonly messageBytes: number };
  /** The network namespace for the socket, such as a path in /run/netns. Default: the runtime's. */
  readonly networkNamespace?: string;
}

/** A connection that the runtime holds, to hand to a process (`ProcessSpec.listeners`). */
export interface Connection {
  readonly id: string;
  /**
   * The remote address, or the local peer process. An unknown process has PID 0 and the overflow
   * UID.
   */
  readonly peer:
    | { readonly family: "unix"; readonly pid: number; readonly uid: number }
    | {
        readonly family: "inet" | "inet6";
        readonly host: string;
        readonly port: number;
        readonly localHost: string;
        readonly localPort: number;
      }
    | {
        readonly family: "vsock";
        readonly cid: number;
        readonly port: number;
        readonly localCid: number;
        readonly localPort: number;
      };
  /** Closes the runtime's copy. Processes that received the connection keep it. */
  close(): Promise<void>;
}

/** A listener that the runtime holds. */
export interface Listener {
  readonly id: string;
  /** The bound port, for a listener that has one. */
  readonly port: number;
  /**
   * Options that the kernel rejected, with reasons: `TCP_CONGESTION: No such file or directory`.
   */
  readonly refusedOptions: readonly string[];
  /** Calls back once when a connection or data is pending. Arm it again for the next event. */
  arm(
    incoming: () => void,
    options?: {
      /** Discards pending connections and data. */
      readonly flush?: boolean;
    },
  ): Promise<void>;
  /** Accepts a pending connection. Resolves to undefined if there is none. */
  accept(): Promise<Connection | undefined>;
  close(): Promise<void>;
  /** Called if the runtime loses the listener, which is then closed. */
  onLost: (() => void) | undefined;
}
