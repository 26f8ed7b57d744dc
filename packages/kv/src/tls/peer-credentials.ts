import { Buffer } from "node:buffer";
import type { TlsOptions } from "@flotilla/raft/node";
import { authorityOf, signedBy } from "./certificate.js";
import { ServerIdentity } from "./server-identity.js";
import type { PeerTls } from "./types.js";

/** What decides a member's certificate where it has no files. */
export interface PeerNames {
  readonly token: string;
  readonly listenPeer: readonly { readonly host: string }[];
  readonly advertisePeerUrls: readonly string[] | null;
  readonly selfSignedYears: number;
}

/**
 * What a member shows the others and asks of them. With "auto" the cluster's token stands for the
 * authority, so that members need no files: it encrypts, and whoever knows the token is let in, as
 * etcd's `--peer-auto-tls` lets in everybody.
 */
export async function peerIdentity(tls: PeerTls, member: PeerNames): Promise<ServerIdentity> {
  if (tls !== "auto") {
    const { allowedCommonNames = [], ...files } = tls;
    const parts = { files: { ...files, clientCertAuth: true }, fixed: {} };
    return await ServerIdentity.open({ ...parts, commonNames: allowedCommonNames, tellsWhy: true });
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
  return await ServerIdentity.open({ files: null, fixed, tellsWhy: true });
}

/** How a member dials the others: asked for each connection, the same object until files change. */
export function peerDialling(identity: ServerIdentity, tls: PeerTls): () => TlsOptions {
  // A member may have moved since its certificate was made, and the token tells who is one, as with etcd.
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

/** One PEM, as this package's own options always have it. */
function pemOf(pem: unknown): Buffer {
  return typeof pem === "string" || pem instanceof Uint8Array ? Buffer.from(pem) : Buffer.alloc(0);
}
