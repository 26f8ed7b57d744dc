import type { Role } from "./tokens.js";

/** Managers hold the store and the CA. Workers only run units. */
export type MachineRole = "manager" | "worker";

/** The role that a join token grants. `auto` adds managers until there are three, then workers. */
export type JoinRole = MachineRole | "auto";

/** A machine that ran `flotillad init` or `flotillad join`, whether or not it is running. */
export interface MemberInfo {
  /** The machine ID. */
  readonly id: string;
  readonly name: string;
  readonly role: MachineRole;
  /** `changing`: it is running, and a promotion, demotion or removal is in progress. */
  readonly state: "up" | "down" | "changing" | "removed";
  /** Its part in the store. A learner has all data but no vote. Absent if it is no store member. */
  readonly store?: "voter" | "learner";
  readonly ip: string;
  /** URL of its API. */
  readonly api: string;
  /** Milliseconds since the epoch. */
  readonly joinedAt: number;
  /** The release that it runs. Absent while it is down. */
  readonly version?: string;
  /** Present if it has joined through the underlay. `exposed`: the others reach it at `endpoint`; else it is behind NAT. */
  readonly distant?: { readonly exposed: boolean; readonly endpoint?: string };
}

/** A request to connect to a TCP port, which shows whether NAT separates the machine from a server. */
export interface PostProbe {
  /** An IPv4 address. */
  readonly address: string;
  readonly port: number;
  /** The source, as `ADDRESS:PORT`, of a connection that the server has opened. */
  readonly client?: string;
}

/** The result of a probe. */
export interface ProbeResult {
  /** The connection's source, as `ADDRESS:PORT`. It stays open for 15 s. Absent if the attempt failed. */
  readonly source?: string;
  /** The MAC address that answers for the address, or zeros. Absent unless it is on one of the machine's links. */
  readonly neighbour?: string;
  /** Whether the machine has a connection from `client`. */
  readonly hasClient: boolean;
}

/** The authenticated sender of a request. */
export interface CallerInfo {
  /** Such as `token "ci"` or `the unix socket`. */
  readonly name: string;
  readonly role: Role;
  /** The project that the caller is limited to. */
  readonly project?: string;
}

/** A machine's new role. */
export interface PutMachineRole {
  readonly role: MachineRole;
}

/** A join token, without its secret. */
export interface JoinTokenInfo {
  readonly id: string;
  readonly role: JoinRole;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
  readonly expiresAt: number;
}

/** A request for a join token. */
export interface PostJoinToken {
  readonly role: JoinRole;
  /** Lifetime in milliseconds: 24 hours by default, one year at most. */
  readonly ttlMs?: number;
}

/** A join token that was just created. */
export interface NewJoinToken extends JoinTokenInfo {
  /** The argument of `flotillad join`. It is returned once: the cluster stores only its hash. */
  readonly token: string;
}

/** A certificate that the cluster's CA issued to a person or program. */
export interface ClientCertificateInfo {
  /** SHA-256 of its public key, in hex. */
  readonly id: string;
  readonly name: string;
  readonly role: Role;
  /** The project that the certificate is limited to. */
  readonly project?: string;
  /** Milliseconds since the epoch. */
  readonly expiresAt: number;
}

/** A request for a client certificate. */
export interface PostClientCertificate {
  readonly name: string;
  readonly role: Role;
  /** Limits the certificate to this project. The role must be `read` or `deploy`. */
  readonly project?: string;
  /** A P-256 public key (SPKI, PEM). The private key stays with the caller. */
  readonly publicKey: string;
  /** Lifetime in milliseconds: one year by default, ten years at most. */
  readonly ttlMs?: number;
}

/** A client certificate that was just issued, with what its holder needs to connect. */
export interface NewClientCertificate extends ClientCertificateInfo {
  /** PEM. */
  readonly certificate: string;
  /** The cluster's CA certificate, PEM. */
  readonly ca: string;
  /** URLs of the managers' APIs. */
  readonly endpoints: readonly string[];
}

/** Routes for join tokens, certificates and machine roles. They need a cluster from `flotillad init`. */
export interface MembershipRoutes {
  /** Returns the name and role of the caller. */
  "GET /flotilla/v1/whoami": { role: "read"; gives: CallerInfo };
  /** Lists the machines that have joined, including those that are down or removed, by name. */
  "GET /flotilla/v1/members": { role: "read"; gives: MemberInfo[] };
  /** Starts to promote or demote a machine. Returns 409 if the store would lose its quorum. */
  "PUT /flotilla/v1/members/:id/role": { role: "admin"; takes: PutMachineRole; gives: null };
  /**
   * Locks a machine out permanently. A manager first gives up its vote in the store. Returns 409 if
   * the machine holds data, unless `force` is set.
   */
  "DELETE /flotilla/v1/members/:id": { role: "admin"; query: { force?: boolean }; gives: null };
  /** Lists the valid join tokens, oldest first. */
  "GET /flotilla/v1/join-tokens": { role: "admin"; gives: JoinTokenInfo[] };
  /** Creates a join token. */
  "POST /flotilla/v1/join-tokens": { role: "admin"; takes: PostJoinToken; gives: NewJoinToken };
  /** Revokes a join token. Machines that have joined with it stay. */
  "DELETE /flotilla/v1/join-tokens/:id": { role: "admin"; gives: null };
  /** Makes the responding machine connect to a server that is about to join. It sends no data. */
  "POST /flotilla/v1/probes": { role: "admin"; takes: PostProbe; gives: ProbeResult };
  /** Lists the valid client certificates, by name. */
  "GET /flotilla/v1/certificates": { role: "admin"; gives: ClientCertificateInfo[] };
  /** Issues a client certificate. */
  "POST /flotilla/v1/certificates": {
    role: "admin";
    takes: PostClientCertificate;
    gives: NewClientCertificate;
  };
  /** Revokes a client certificate on every listener. */
  "DELETE /flotilla/v1/certificates/:id": { role: "admin"; gives: null };
}
