import type { Duplex } from "node:stream";

/** A listen address. Port 0 picks a free port. */
export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/**
 * Supplies peer connections in place of the transport's own listener, for example for renewed
 * certificates, Unix sockets or a shared port. The source is responsible for TLS and for admitting
 * only members.
 */
export interface ConnectionSource {
  /** The bound addresses, reported as the transport's `addresses`. */
  readonly addresses: readonly ListenAddress[];
  /**
   * Starts handing over connections, with all their bytes unread. Peer connections begin with `PRI
   * `, so the source may keep any others, such as HTTP/1.
   */
  open(accept: (connection: Duplex) => void): void;
  close(): Promise<void>;
}
