import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { Access, AppliedState, Authorizer, IncomingConnection, KeyRange } from "@flotilla/kv";
import { isLoopback } from "../../../address.js";
import { CURRENT_AUTHORITY } from "../../../state/kinds/membership.js";
import { type CertificateClaim, claimOf, identityOf } from "../../../state/membership/identity.js";
import { decodeRecord, type Records } from "../../../state/records.js";
import { LocalCallers, plainAddress } from "../local/local-callers.js";
import { applicationPolicy } from "./application-policy.js";
import { exposedPolicy } from "./exposed-policy.js";
import { contains, folderRange, overlaps } from "./key-ranges.js";
import type { PolicyContext } from "./policy-context.js";
import { workerPolicy } from "./worker-policy.js";

/** Options of {@link StoreAuthorizer}. */
export interface StoreAuthorizerOptions extends PolicyContext {
  /**
   * Whether callers on other hosts have full access to a listener that asks for no certificate.
   * Clusters without TLS depend on that.
   */
  readonly trustsNetwork: boolean;
}

const IDENTITY_KINDS = ["member", "client", "authority"] as const;

type Listener = IncomingConnection["listener"];

/** Maps each connection to the embedded store, on both ports, to its access. See docs/reference/threat-model.md. */
export class StoreAuthorizer implements Authorizer {
  readonly dependsOn: readonly string[];
  readonly #options: StoreAuthorizerOptions;
  readonly #localCallers = new LocalCallers();

  constructor(options: StoreAuthorizerOptions) {
    this.#options = options;
    this.dependsOn = IDENTITY_KINDS.map((kind) => options.keys.of(kind, ""));
  }

  async identify(connection: IncomingConnection): Promise<(state: AppliedState) => Access> {
    const { socket, listener } = connection;
    const isVerified = socket instanceof TLSSocket && socket.authorized;
    const certificate = isVerified ? socket.getPeerX509Certificate() : undefined;
    if (certificate !== undefined) {
      const claim = claimOf(certificate);
      // An admin's certificate that names addresses is a machine's, too.
      const isAdminMachine =
        claim.kind === "user" && claim.role === "admin" && certificate.subjectAltName !== undefined;
      const port = isAdminMachine ? "client" : listener;
      return (state) => this.#ofCertificate(claim, port, state);
    }
    const access = await this.#withoutCertificate(socket, listener);
    return () => access;
  }

  /** Even an admin deletes the cluster's records only by a range that names a part of them. */
  refuseDelete(range: KeyRange): string | undefined {
    const { prefix, privatePrefix } = this.#options.keys;
    for (const reserved of [prefix, privatePrefix]) {
      const records = folderRange(reserved);
      const namesPart = contains(records, range) && range.from !== records.from;
      if (!overlaps(records, range) || namesPart) continue;
      return (
        `the range reaches the cluster's own records in ${reserved}; ` +
        `narrow it, or name keys below ${reserved} to delete those`
      );
    }
    return undefined;
  }

  #ofCertificate(claim: CertificateClaim, listener: Listener, state: AppliedState): Access {
    const { keys } = this.#options;
    const read = <K extends (typeof IDENTITY_KINDS)[number]>(
      kind: K,
      name: string,
    ): Records[K] | undefined => {
      const value = state.get(keys.of(kind, name));
      return value && decodeRecord(kind, value);
    };
    const identity = identityOf(claim, {
      member: (id) => read("member", id),
      client: (fingerprint) => read("client", fingerprint),
      authority: () => read("authority", CURRENT_AUTHORITY),
    });
    if (identity.kind === "revoked") return refused(identity.reason);
    if (identity.kind === "unscoped") return "full";
    if (identity.kind === "user") {
      const { name, role, project } = identity;
      if (project !== undefined) return refused(`certificate "${name}" is limited to a project`);
      if (role === "admin" && listener === "client") return "full";
      const who = `certificate "${name}" (role ${role})`;
      if (listener === "peer") return refused(`${who} is not a member of the store`);
      const isReadOnly = role === "read";
      return applicationPolicy(this.#options, { who, needs: "admin", registers: true, isReadOnly });
    }
    if (identity.role === "manager") return "full";
    if (listener === "client") {
      const isExposed = read("member", identity.name)?.distant?.exposed === true;
      return (isExposed ? exposedPolicy : workerPolicy)(this.#options, state, identity.name);
    }
    // A demoted manager takes part in consensus until its store member is removed.
    const peerUrl = read("member", identity.name)?.peerUrl ?? "";
    const wasManager = claim.kind === "machine" && claim.role === "manager";
    if (wasManager && state.members().some(({ peerUrls }) => peerUrls.includes(peerUrl))) {
      return "full";
    }
    return refused(`machine ${identity.name} is a worker, not a member of the store`);
  }

  async #withoutCertificate(socket: Socket, listener: Listener): Promise<Access> {
    const remote = plainAddress(socket.remoteAddress ?? "");
    const local = plainAddress(socket.localAddress ?? "");
    const isThisHost = remote === local || isLoopback(remote) || isLoopback(local);
    if (!isThisHost) {
      if (this.#options.trustsNetwork || listener === "peer") return "full";
      const who = "a caller without a certificate";
      return applicationPolicy(this.#options, { who, needs: "a certificate", registers: false });
    }
    const { trusted, who } = await this.#localCallers.identify(socket);
    if (trusted) return "full";
    const needs = "root or the daemon's user";
    if (listener === "peer")
      return refused(`${who} may not use the peer port, which needs ${needs}`);
    return applicationPolicy(this.#options, { who, needs, registers: true });
  }
}

function refused(reason: string): Access {
  const never = (): boolean => false;
  return { reason, features: [], mayRead: never, mayPut: never, mayDelete: never };
}
