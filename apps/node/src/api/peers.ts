import type { IncomingMessage } from "node:http";
import { ClientError, type ConnectionOptions } from "@flotilla/client";
import { Connection } from "@flotilla/client/internal";
import type { ApiTls } from "../config/api-access.js";
import { NodeError, type NodeErrorCode } from "../errors.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import type { Authenticator } from "./auth/authenticator.js";
import { expectMachine, type Manager } from "./auth/managers.js";
import { PeerKey } from "./auth/peer-key.js";
import type { PeerRoute } from "./router.js";

/** Timeout for another machine's response headers, in milliseconds. */
const TIMEOUT_MS = 5_000;

export interface PeersOptions {
  readonly view: ClusterView;
  readonly authenticator: Authenticator;
  /** This machine's current certificate and CA. Without a CA, the system's authorities are used. */
  readonly tls: () => ApiTls | undefined;
}

/** A request to another node. */
export interface PeerRequest {
  /** Method and path, as the other node serves it. */
  readonly route: PeerRoute;
  readonly body?: unknown;
  readonly following?: AsyncIterable<unknown> | undefined;
  /** A raw request body, sent once the response has begun. */
  readonly upload?: AsyncIterable<Uint8Array> | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
  /** The response may be huge. */
  readonly isBulk?: boolean;
  /** A read that others will follow within seconds. They share a connection, and so a TLS handshake. */
  readonly keepAlive?: boolean;
  /** Also tries a member that holds no lease. Its daemon may still be running. */
  readonly evenIfDown?: boolean;
  readonly signal?: AbortSignal;
}

/** All that another process needs to call a machine in this one's name. It has secrets. */
export interface PeerAccess extends Pick<Manager, "id" | "api"> {
  readonly tls: ApiTls | undefined;
  /** The machine has a certificate of the built-in CA, which must have its ID. */
  readonly isEnrolled: boolean;
  /** The key that signs the requests to any other machine. */
  readonly peerKey: string | undefined;
}

/** Sends requests to other nodes, authenticated as this node. */
export class Peers {
  readonly #options: PeersOptions;
  #peerKey: string | undefined;
  /** The connection of the last request with `keepAlive`. It closes its idle sockets by itself. */
  #kept:
    | { readonly peer: string; readonly tls: ApiTls | undefined; readonly connection: Connection }
    | undefined;

  constructor(options: PeersOptions) {
    this.#options = options;
  }

  /** The CAs of other machines' certificates, as PEM. If undefined, those of the system apply. */
  get trustedCa(): string | undefined {
    return this.#options.tls()?.ca;
  }

  /** This machine's present certificate. A renewal gives another object. */
  get tls(): ApiTls | undefined {
    return this.#options.tls();
  }

  /** Returns undefined for an unknown machine. One that is down is known if it is a member. */
  accessTo(id: string): PeerAccess | undefined {
    const { view, authenticator } = this.#options;
    const member = view.records.member.get(id);
    const api = (view.machines.get(id) ?? member)?.value.api;
    if (api === undefined) return undefined;
    const isEnrolled = authenticator.requiresCertificate && member !== undefined;
    return { id, api, tls: this.tls, isEnrolled, peerKey: isEnrolled ? undefined : this.#peerKey };
  }

  /** Signs and verifies requests with this key from now on. */
  usePeerKey(key: string): void {
    this.#options.authenticator.peerKey = new PeerKey(key);
    this.#peerKey = key;
  }

  /** Returns the options of a client that presents this machine's certificate to a member. */
  connectionTo({ id, api }: Manager): ConnectionOptions {
    const tls = { ...this.#options.tls(), checkServerIdentity: expectMachine(id) };
    return { endpoints: [api], tls };
  }

  /**
   * Returns the response with its body unread. Rejects with `machine-unreachable`, or with the
   * other node's error.
   */
  async open(
    machine: string,
    { route, timeoutMs = TIMEOUT_MS, evenIfDown, keepAlive, ...request }: PeerRequest,
  ): Promise<IncomingMessage> {
    const { view, authenticator } = this.#options;
    // A worker follows only some of the live machines.
    const member = evenIfDown || view.isPartial ? view.records.member.get(machine) : undefined;
    const record = (view.machines.get(machine) ?? member)?.value;
    if (record === undefined) {
      throw new NodeError("machine-unreachable", `machine ${machine} is down`, {
        hint: "its units are being rescheduled; try again in a moment",
      });
    }
    const [method = "", path = ""] = route.split(" ");
    const tls = this.#options.tls();
    // A machine of the built-in CA needs no signature, and could replay one to other machines.
    const isEnrolled = authenticator.requiresCertificate && view.records.member.has(machine);
    const signature = isEnrolled ? undefined : authenticator.peerKey?.sign(method, path);
    // Machines write their own records, so the address alone does not prove who answers.
    const expected = isEnrolled ? { checkServerIdentity: expectMachine(machine) } : {};
    const settings = {
      endpoints: [record.api],
      ...(tls === undefined ? {} : { tls: { ...tls, ...expected } }),
    };
    const connection = keepAlive
      ? this.#keptConnection(`${machine} ${record.api} ${isEnrolled}`, settings)
      : new Connection(settings);
    try {
      return await connection.open({
        ...request,
        method,
        path,
        timeoutMs,
        headers: { ...request.headers, ...(signature && { authorization: signature }) },
      });
    } catch (error) {
      request.signal?.throwIfAborted();
      if (!ClientError.is(error)) throw error;
      const { code, reason, status = 502, message, hint, details, consequences } = error;
      // Pass on a refusal as this node's own. A node that fails, or is not flotillad, counts as
      // unreachable.
      if (status < 500 && code !== "not-flotilla") {
        throw new NodeError(code as NodeErrorCode, `${record.name}: ${message}`, {
          cause: error,
          reason,
          ...(hint === undefined ? {} : { hint }),
          ...(details.length === 0 ? {} : { diagnostics: details }),
          ...(consequences.length === 0 ? {} : { consequences }),
        });
      }
      // There is only one endpoint, so its failure is the whole explanation.
      const why = code === "unreachable" ? details : [message, ...details];
      throw new NodeError("machine-unreachable", `${record.name}: ${why.join("; ")}`, {
        cause: error,
        // The client's hint for an endpoint that it cannot reach is about the caller's own settings.
        hint: (code === "unreachable" ? undefined : hint) ?? "flotilla doctor checks all machines",
      });
    }
  }

  /** Reuses a connection only for the same peer, and while this machine's certificate is the same. */
  #keptConnection(peer: string, settings: ConnectionOptions): Connection {
    const tls = this.#options.tls();
    if (this.#kept?.peer !== peer || this.#kept.tls !== tls) {
      this.#kept = { peer, tls, connection: new Connection({ ...settings, keepAlive: true }) };
    }
    return this.#kept.connection;
  }
}
