import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { Role } from "@flotilla/client";
import { NodeError } from "../../errors.js";
import { isDistant, isExposed } from "../../state/membership/distant.js";
import {
  type CertificateClaim,
  claimOf,
  type Identity,
  identityOf,
  identityRecords,
  USER_ROLES,
} from "../../state/membership/identity.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { ANONYMOUS, type Caller } from "./caller.js";
import { isIssuedBy } from "./limited-certificate.js";
import { managerHint } from "./managers.js";
import { type PeerKey, TOLERANCE_MS } from "./peer-key.js";
import { bearerToken, type FoundToken, findToken } from "./tokens.js";
import { isWorkerRead, listsContainerFiles, READ_AS_HEADER } from "./worker-reads.js";

/** The access that a route requires: none, a user role, a manager (`peer`), or any machine. */
export type Access = "none" | Role | "peer" | "machine";

/**
 * Authorizes API requests over TCP. Users present a bearer token or a certificate with a role.
 * Machines present a certificate from the built-in CA, or sign the request with the peer key.
 * Revocations apply as soon as this machine's view has them.
 */
export class Authenticator {
  readonly #view: ClusterView;
  readonly #machineId: string | undefined;
  readonly #claims = new WeakMap<Socket, CertificateClaim>();
  /** The CAs against which a connection's limited certificate was verified. */
  readonly #verified = new WeakMap<Socket, string>();
  /** Requests whose signature was accepted. It must not expire while the response streams. */
  readonly #signed = new WeakSet<IncomingMessage>();
  /** Known once the store has answered. Workers never have it. */
  peerKey: PeerKey | undefined;
  /**
   * Whether a signature counts only together with a hand-made machine certificate. Set on machines
   * of the built-in CA, because a removed manager still knows the peer key.
   */
  requiresCertificate = false;
  /** Returns the CAs that the API trusts now, as PEM. */
  trusted: () => string | undefined = () => undefined;

  /** A worker may call its own managers-only routes, so it needs to know `machineId`, its own. */
  constructor(view: ClusterView, machineId?: string) {
    this.#machineId = machineId;
    this.#view = view;
  }

  /** Returns the caller, or throws an error with status 401 or 403. May be repeated for a request. */
  check(request: IncomingMessage, needed: Access): Caller {
    if (needed === "none") return ANONYMOUS;
    if (needed === "peer" || needed === "machine") {
      const caller = this.#machineOf(request);
      const isSelf = caller.machineId !== undefined && caller.machineId === this.#machineId;
      if (needed === "machine" || caller.role === "manager" || isSelf) return caller;
      throw new NodeError("needs-manager", "only managers may make this request", {
        hint: managerHint(this.#view),
      });
    }
    return requireRole(this.#userOf(request), needed);
  }

  #machineOf(request: IncomingMessage): Caller {
    const identity = this.#identityOf(request.socket);
    if (identity?.kind === "machine") {
      const { name, role } = identity;
      this.#limitDistant(name, request);
      return { kind: "machine", role, name: `machine ${name}`, machineId: name };
    }
    if (this.requiresCertificate && identity?.kind !== "unscoped") refuseOutsider();
    if (!this.#signed.has(request)) this.#checkSignature(request);
    this.#signed.add(request);
    return { kind: "machine", role: "manager", name: "a machine with the peer key" };
  }

  #limitDistant(machine: string, request: IncomingMessage): void {
    const isForeign = machine !== this.#machineId && isDistant(this.#view, machine);
    if (!isForeign || !listsContainerFiles(request)) return;
    throw new NodeError("not-allowed", "a distant machine may not list the files of containers", {
      hint: managerHint(this.#view),
    });
  }

  #checkSignature({ method = "", url = "", headers }: IncomingMessage): void {
    const age = this.peerKey?.ageOf(headers.authorization ?? "", method, url) ?? refuseOutsider();
    if (Math.abs(age) <= TOLERANCE_MS) return;
    const minutes = Math.round(Math.abs(age) / 60_000);
    throw new NodeError(
      "not-allowed",
      `its clock differs from the calling machine's by ${minutes} min`,
      {
        hint: "run timedatectl set-ntp true on all machines; clocks may differ by at most five minutes",
      },
    );
  }

  #userOf(request: IncomingMessage): Caller & { readonly role: Role } {
    const { headers, socket } = request;
    const token = bearerToken(request);
    if (token !== undefined) {
      const known = findToken(token, this.#view);
      if (known !== undefined) return holderOf(known);
      throw new NodeError("unauthenticated", "the token is unknown, revoked or expired", {
        hint: "create one with flotilla token create, on a node's unix socket or with an admin token",
      });
    }
    const identity = this.#identityOf(socket) ?? refuseUnverified(socket);
    const name = `certificate "${identity.name}"`;
    if (identity.kind === "user") {
      const { role, project, keyFingerprint, generation, expiresAt } = identity;
      const certificate = { name: identity.name, keyFingerprint, generation };
      const credential = { certificate, ...(expiresAt !== undefined && { expiresAt }) };
      return { kind: "user", name, role, ...(project && { project }), credential };
    }
    const role = USER_ROLES.find((each) => each === headers[READ_AS_HEADER]);
    if (identity.kind === "machine" && role !== undefined && isWorkerRead(request)) {
      this.#limitDistant(identity.name, request);
      // An exposed machine is not trusted with the role of its caller.
      const granted = isExposed(this.#view, identity.name) ? "read" : role;
      return { kind: "user", name: `a caller on machine ${identity.name}`, role: granted };
    }
    throw new NodeError("not-allowed", `${name} has no role`, {
      hint: "its subject must have OU=read, OU=deploy or OU=admin",
    });
  }

  /** Returns undefined without a verified certificate. Throws if the certificate was revoked. */
  #identityOf(socket: Socket): Exclude<Identity, { kind: "revoked" }> | undefined {
    if (!(socket instanceof TLSSocket)) return undefined;
    let claim = this.#claims.get(socket);
    if (claim === undefined) {
      const certificate = socket.getPeerX509Certificate();
      if (certificate === undefined) return undefined;
      claim = claimOf(certificate);
      this.#claims.set(socket, claim);
    }
    const { listed, isSaved } = this.#view;
    if (!listed && !isSaved) {
      throw new NodeError("store-unavailable", "this node has not loaded the cluster state yet", {
        hint: "it is starting, or waiting for a majority of the store's members",
      });
    }
    if (!socket.authorized && !this.#isLimited(socket, claim)) return undefined;
    const identity = identityOf(claim, identityRecords(this.#view));
    if (identity.kind !== "revoked") return identity;
    throw new NodeError("unauthenticated", identity.reason, {
      hint: "ask an admin for a new certificate or join token",
    });
  }

  /** Whether the certificate is one that the cluster has issued and recorded for a project. */
  #isLimited(socket: TLSSocket, { kind, keyFingerprint }: CertificateClaim): boolean {
    const record = this.#view.records.client.get(keyFingerprint)?.value;
    const bundle = this.trusted();
    if (kind !== "user" || record?.project === undefined || bundle === undefined) return false;
    if (this.#verified.get(socket) === bundle) return true;
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined || !isIssuedBy(certificate, bundle, Date.now())) return false;
    this.#verified.set(socket, bundle);
    return true;
  }
}

/** Authorizes the request of a user who needs no authentication, because the listener is that user's own. */
export function checkOwnCaller(user: Caller & { readonly role: Role }, needed: Access): Caller {
  if (needed === "peer" || needed === "machine") refuseOutsider();
  return needed === "none" ? ANONYMOUS : requireRole(user, needed);
}

function requireRole(caller: Caller & { readonly role: Role }, needed: Role): Caller {
  if (USER_ROLES.indexOf(caller.role) >= USER_ROLES.indexOf(needed)) return caller;
  const limit = caller.project && needed !== "admin" ? ` --project ${caller.project}` : "";
  throw new NodeError("not-allowed", `${caller.name} has the role ${caller.role}`, {
    hint:
      `this request requires the role ${needed}; create a token with flotilla token create ` +
      `--role ${needed}${limit}`,
  });
}

function holderOf({ id, value }: FoundToken): Caller & { readonly role: Role } {
  const { name, role, project, expiresAt, login } = value;
  return {
    kind: "user",
    name: login === undefined ? `token "${name}"` : name,
    role,
    ...(project && { project }),
    credential: { token: id, ...(expiresAt !== undefined && { expiresAt }) },
  };
}

function refuseOutsider(): never {
  throw new NodeError("not-allowed", "only the cluster's nodes may make this request");
}

function refuseUnverified(socket: Socket): never {
  const subject = socket instanceof TLSSocket ? socket.getPeerCertificate().subject : undefined;
  if (subject !== undefined) {
    const code = String((socket as TLSSocket).authorizationError);
    // OpenSSL reports only its last objection, and Node has no name for a critical extension.
    const why = code === "UNSPECIFIED" ? "this cluster did not issue it, or it has expired" : code;
    throw new NodeError("unauthenticated", `certificate "${subject.CN}" is not valid: ${why}`, {
      hint: "it must be signed by the CA in --api-ca-file and must not be expired",
    });
  }
  throw new NodeError("unauthenticated", "authentication required", {
    hint: "give --token or --cert-file and --key-file, or use the unix socket on the machine itself",
  });
}
