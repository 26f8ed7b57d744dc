import { Buffer } from "node:buffer";
import type { TlsOptions } from "@flotilla/raft/node";
import { authorityOf, signedBy } from "./certificate.js";
import { ServerIdentity } from "./server-identity.js";
import type { PeerTls } from "./types.js";

/** The inputs for a generated peer certificate. */
export interface PeerNames {
  readonly token: string;
  readonly listenPeer: readonly { readonly host: string }[];
  readonly advertisePeerUrls: readonly string[] | null;
  readonly selfSignedYears: number;
}

/**
 * Returns a member's peer TLS identity. With "auto", the CA is derived from the cluster token, so
 * no files are needed. Traffic is then encrypted, and anyone who knows the token is admitted.
 * etcd's `--peer-auto-tls` admits everyone.
 */
export async function peerIdentity(tls: PeerTls, member: PeerNames): Promise<ServerIdentity> {
  if (tls !== "auto") {
    const { allowedCommonNames = [], ...files } = tls;
    const parts = { files: { ...files, clientCertAuth: true }, fixed: {} };
    return await ServerIdentity.open({
      ...parts,
      commonNames: allowedCommonNames,
      explainsRefusals: true,
    });
  }
  const advertised = (member.advertisePeerUrls ?? []).map((url) =>
    new URL(url).hostname.replace(/^\[|\]$/g, ""),
  );
  const hosts = new Set([...member.listenPeer.map(({ host }) => host), ...advertised]);
  const authority = await authorityOf(member.token);
  const pair = await signedBy(
    authority,
    [...hosts],
    "flotilla member",
    Date.now(),
    member.selfSignedYears,
  );
  const asks = { requestCert: true, minVersion: "TLSv1.2" } as const;
  const fixed = { ...pair, ca: authority.cert, ...asks };
  return await ServerIdentity.open({ files: null, fixed, explainsRefusals: true });
}

/** Returns a getter for the TLS dial options. Its result is the same object until files change. */
export function peerDialling(identity: ServerIdentity, tls: PeerTls): () => TlsOptions {
  // As in etcd, skip the host check: a member may have moved, and the token proves membership.
  const anyHost = tls === "auto";
  let from: ServerIdentity["options"] | null = null;
  let dialling: TlsOptions = { ca: "", cert: "", key: "" };
  return () => {
    const { options } = identity;
    if (options === from) return dialling;
    from = options;
    const { ca, cert, key } = options;
    dialling = { ca: pemOf(ca), cert: pemOf(cert), key: pemOf(key), anyHost };
    return dialling;
  };
}

/** Returns a single PEM value. This package's options never use a list. */
function pemOf(pem: unknown): Buffer {
  return typeof pem === "string" || pem instanceof Uint8Array ? Buffer.from(pem) : Buffer.alloc(0);
}
