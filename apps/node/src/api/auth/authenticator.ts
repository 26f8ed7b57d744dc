import type { IncomingMessage } from "node:http";
import { TLSSocket } from "node:tls";
import type { Role } from "@flotilla/client";
import { NodeError } from "../../errors.js";
import type { ClusterView } from "../../state/cluster-view.js";
import { type PeerKey, TOLERANCE_MS } from "./peer-key.js";
import { findToken } from "./tokens.js";

/** What a call needs: nothing, a role, or to come from another node of the cluster. */
export type Access = "none" | Role | "peer";

/** Each may do what those before it may. */
const ROLES: readonly Role[] = ["read", "deploy", "admin"];

/** Who somebody is, for the error that refuses them. */
interface Caller {
  readonly name: string;
  readonly role: Role;
}

/**
 * Decides who may do what over TCP. A caller shows a bearer token, or a certificate that the cluster's
 * authority signed, whose subject names a role as its organizational unit (`OU=deploy`). A token that was
 * revoked is refused as soon as this node's view of the cluster has it.
 */
export class Authenticator {
  readonly #view: ClusterView;
  /** Known once the store has answered. */
  peerKey: PeerKey | undefined;

  constructor(view: ClusterView) {
    this.#view = view;
  }

  /** Throws `unauthenticated` or `not-allowed` for who may not. */
  check(request: IncomingMessage, needed: Access): void {
    if (needed === "none") return;
    const { authorization = "" } = request.headers;
    if (needed === "peer") {
      const { method = "", url = "" } = request;
      const age = this.peerKey?.ageOf(authorization, method, url);
      if (age === undefined) {
        throw new NodeError("not-allowed", "only the cluster's own nodes may ask this");
      }
      if (Math.abs(age) <= TOLERANCE_MS) return;
      const minutes = Math.round(Math.abs(age) / 60_000);
      throw new NodeError(
        "not-allowed",
        `its clock and the asking machine's differ by ${minutes} min`,
        {
          hint: "timedatectl set-ntp true, on all machines; five minutes are borne",
        },
      );
    }
    const caller = this.#callerOf(request, authorization);
    if (ROLES.indexOf(caller.role) >= ROLES.indexOf(needed)) return;
    throw new NodeError("not-allowed", `${caller.name} has the role ${caller.role}`, {
      hint: `this needs ${needed}: flotilla token create --role ${needed} makes such a token`,
    });
  }

  #callerOf(request: IncomingMessage, authorization: string): Caller {
    const [, token] = /^Bearer (\S+)$/i.exec(authorization) ?? [];
    if (token !== undefined) {
      const known = findToken(token, this.#view.tokens);
      if (known !== undefined) return { name: `token "${known.name}"`, role: known.role };
      throw new NodeError("unauthenticated", "the token is unknown, revoked or expired", {
        hint: "flotilla token create, on a node's unix socket or with an admin's token, makes one",
      });
    }
    return callerOfCertificate(request) ?? refuseStranger();
  }
}

function callerOfCertificate({ socket }: IncomingMessage): Caller | undefined {
  if (!(socket instanceof TLSSocket)) return undefined;
  const { subject } = socket.getPeerCertificate();
  if (subject === undefined) return undefined;
  const name = `certificate "${subject.CN}"`;
  if (!socket.authorized) {
    throw new NodeError("unauthenticated", `${name} is not valid: ${socket.authorizationError}`, {
      hint: "it must be signed by the authority of --api-ca-file, and not be expired",
    });
  }
  const units = [subject.OU].flat();
  const role = ROLES.findLast((each) => units.includes(each));
  if (role !== undefined) return { name, role };
  throw new NodeError("not-allowed", `${name} names no role`, {
    hint: "its subject must have OU=read, OU=deploy or OU=admin",
  });
}

function refuseStranger(): never {
  throw new NodeError("unauthenticated", "this node asks who you are", {
    hint: "give --token or --cert-file and --key-file, or use the unix socket on the machine itself",
  });
}
