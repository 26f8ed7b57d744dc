/** A socket or FIFO that a unit is activated by (systemd.socket(5)), or a path (systemd.path(5)). */
export interface ListenerSpec {
  /** Unique on the machine. One of this name that an earlier user of the runtime made is used again. */
  readonly id: string;
  readonly type:
    | "stream"
    | "datagram"
    | "seqpacket"
    | "fifo"
    /** A file that is there: a character device, or one of /proc or /sys. */
    | "special"
    /** A message queue (mq_overview(7)) whose name is the path. */
    | "queue"
    /**
     * Something waits from when what is at the path, or in the directory there, comes, goes or is closed after
     * writing. It need not be there.
     */
    | "changes"
    /** The same, and at each write. */
    | "writes";
  readonly address: /** `@` in front: an abstract name. */
    | { readonly family: "unix"; readonly path: string }
    /** The host may have an interface behind it: `fe80::1%eth0`. */
    | { readonly family: "inet" | "inet6"; readonly host: string; readonly port: number }
    /** Of virtual machines and their host (vsock(7)). */
    | { readonly family: "vsock"; readonly cid: number; readonly port: number }
    /** What the kernel tells (netlink(7)): a protocol and its groups. */
    | { readonly family: "netlink"; readonly protocol: number; readonly groups: number };
  /** Of a file; 0o666 by default. */
  readonly mode?: number;
  /** 4096 by default. */
  readonly backlog?: number;
  /** In place of TCP or UDP. */
  readonly protocol?: "sctp" | "udplite";
  /**
   * A socket's options by their names in socket(7), ip(7), ipv6(7), netlink(7) and tcp(7), and `F_SETPIPE_SZ` of a FIFO
   * (fcntl(2)), set in this order. Without SO_BINDTODEVICE and IPV6_V6ONLY there is no socket; of others that the kernel
   * refuses `Listener.refusedOptions` tells.
   */
  readonly options?: Readonly<Record<string, number | string>>;
  /** Of a special file; it is only read without. */
  readonly writable?: boolean;
  /** The most of a message queue that is made; the kernel's own bounds without. */
  readonly queue?: { readonly messages: number; readonly messageBytes: number };
  /** The network that a socket is made in, such as a path below /run/netns; else that of the runtime. */
  readonly networkNamespace?: string;
}

/** A connection that the runtime holds, to hand to a process (`ProcessSpec.listeners`). */
export interface Connection {
  readonly id: string;
  /** Who has come: a process of this machine (0 and the overflow user where it cannot be told), or an address. */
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
  /** Processes that have it keep it. */
  close(): Promise<void>;
}

/** A listener that the runtime holds. */
export interface Listener {
  readonly id: string;
  /** Where a port was asked for: the one that it has. */
  readonly port: number;
  /** Options that it has not got, each with the kernel's reason: `TCP_CONGESTION: No such file or directory`. */
  readonly refusedOptions: readonly string[];
  /** Calls back once, when a connection or data waits; again only when armed again. */
  arm(
    incoming: () => void,
    options?: {
      /** What waits already is dropped. */
      readonly flush?: boolean;
    },
  ): Promise<void>;
  /** Takes the connection that waits; undefined where it has gone again. */
  accept(): Promise<Connection | undefined>;
  close(): Promise<void>;
  /** Called when the runtime has lost it: nobody listens there any more. */
  onLost: (() => void) | undefined;
}
