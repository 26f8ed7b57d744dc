// Git parses every certificate that it may trust, and for the system's bundle that is half of a poll's work.
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { existsSync, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { connect } from "node:tls";
import { urlToHttpOptions } from "node:url";

/** The system's certificates, on Debian and on Fedora. */
const BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
];
const CONNECT_MS = 5_000;
const CACHE_MS = 3_600_000;

/** Returns the path of the system's certificates, if it has any. */
export function systemBundle(): string | undefined {
  return BUNDLES.find((path) => existsSync(path));
}

/** Finds those of the system's CAs that an HTTPS server names as issuers. Only `git` verifies the server. */
export class SystemCas {
  readonly #found = new Map<string, Promise<string | undefined>>();
  #version = "";

  /** Returns the CAs as PEM, or undefined if they are unknown. The answer lasts an hour, or until the bundle changes. */
  async of(url: string): Promise<string | undefined> {
    const bundle = systemBundle();
    if (bundle === undefined) return undefined;
    const version = `${statSync(bundle).ctimeMs} ${Math.floor(performance.now() / CACHE_MS)}`;
    if (version !== this.#version) this.#found.clear();
    this.#version = version;

    const server = new URL(url);
    const find = () => findIssuers(server, bundle).catch(() => undefined);
    return this.#found.getOrInsertComputed(server.host, find);
  }

  /** Makes a server's CAs unknown for the rest of the hour, as after a redirection or a new certificate. */
  discard(url: string): void {
    this.#found.set(new URL(url).host, Promise.resolve(undefined));
  }
}

async function findIssuers(server: URL, bundle: string): Promise<string | undefined> {
  const host = urlToHttpOptions(server).hostname!;
  const address = { host, port: Number(server.port || 443), servername: isIP(host) ? "" : host };
  // Nothing is sent, and the answer only selects among certificates that are trusted anyway.
  const socket = connect({ ...address, ca: [], rejectUnauthorized: false });
  const issuers = new Set<string>();
  try {
    await once(socket, "secureConnect", { signal: AbortSignal.timeout(CONNECT_MS) });
    for (let one = socket.getPeerX509Certificate(); one; one = one.issuerCertificate) {
      issuers.add(one.issuer);
    }
  } finally {
    socket.destroy();
  }
  const all = (await readFile(bundle, "utf8")).match(/-----BEGIN .*?-----END .*?-----/gs) ?? [];
  return all.filter((pem) => issuers.has(new X509Certificate(pem).subject)).join("\n") || undefined;
}
