import { statSync } from "node:fs";
import type { TLSSocket, TlsOptions } from "node:tls";
import { KvError } from "@flotilla/kv-client";
import { checkPem, readPem } from "@flotilla/kv-client/internal";
import type { TaskListener } from "../task-listener.js";
import { type AllowedNames, refusalOf } from "./allowed-names.js";
import { selfSigned } from "./certificate.js";
import { cipherList } from "./cipher-suites.js";
import { revokedSerials } from "./revocation.js";
import type { ClientTls, ClientTlsFiles } from "./types.js";
import { loadX509, type X509 } from "./x509.js";

/** Minimum interval between checks of the files for changes. */
const RELOAD_CHECK_MS = 1000;

/** The source of an identity: files, or fixed options that were generated once. */
export interface IdentityParts {
  readonly files: ClientTlsFiles | null;
  readonly fixed: TlsOptions;
  readonly commonNames?: readonly string[];
  /**
   * Completes the handshake with untrusted clients, so {@link ServerIdentity.refuses} can explain.
   */
  readonly explainsRefusals?: boolean;
}

/**
 * Returns the client port's identity. "auto" generates a certificate for `hosts`. Throws like
 * {@link ServerIdentity.open}.
 */
export async function clientIdentity(
  tls: ClientTls,
  hosts: readonly string[],
  validYears: number,
): Promise<ServerIdentity> {
  if (tls !== "auto") return await ServerIdentity.open({ files: tls, fixed: {} });
  return await ServerIdentity.open({ files: null, fixed: await selfSigned(hosts, validYears) });
}

/**
 * A listener's certificate and its rules for client certificates. Files are rechecked as
 * connections arrive, so a renewed certificate or CA applies without a restart. If a file cannot be
 * read, the previous settings stay in use.
 */
export class ServerIdentity {
  readonly #files: ClientTlsFiles | null;
  readonly #allowed: AllowedNames;
  readonly #explainsRefusals: boolean;
  /** Loaded only if there is a revocation list. */
  readonly #x509: X509 | null;
  #options: TlsOptions;
  #revoked: ReadonlySet<string> = new Set();
  #onReload: TaskListener | undefined;
  #stamp = "";
  #checkedAt = performance.now();

  /** Throws KvError `invalid-options` if a file is unreadable or invalid. */
  static async open(parts: IdentityParts): Promise<ServerIdentity> {
    return new ServerIdentity(parts, parts.files?.crlFile === undefined ? null : await loadX509());
  }

  private constructor(
    { files, fixed, commonNames = [], explainsRefusals = false }: IdentityParts,
    x509: X509 | null,
  ) {
    this.#x509 = x509;
    this.#files = files;
    this.#explainsRefusals = explainsRefusals;
    this.#allowed = { commonNames, hostnames: files?.allowedHostnames ?? [] };
    this.#options = this.#withRefusalMode(files === null ? fixed : readOptions(files));
    if (files === null) return;
    this.#revoked = readRevoked(files, x509);
    this.#stamp = stampOf(files);
  }

  /** Whether a client certificate's common name identifies the user. */
  get namesUsers(): boolean {
    return this.#files?.clientCertAuth === true;
  }

  /** The current TLS options. The object is the same until the files change. */
  get options(): TlsOptions {
    this.#reloadIfChanged();
    return this.#options;
  }

  /** Has the outcome of each check of the files reported. */
  reportReloadsTo(listener: TaskListener | undefined): void {
    this.#onReload = listener;
  }

  /** Returns why the client's certificate is rejected, or null if it is accepted. */
  refuses(socket: TLSSocket): string | null {
    if (this.#explainsRefusals) {
      // Node reports a resumed session without a certificate as authorized.
      if (socket.getPeerX509Certificate() === undefined) return "no certificate was presented";
      if (!socket.authorized) return inWords(socket.authorizationError);
    }
    const { commonNames, hostnames } = this.#allowed;
    if (this.#revoked.size + commonNames.length + hostnames.length === 0) return null;
    const certificate = socket.getPeerCertificate();
    if (this.#revoked.has(certificate.serialNumber)) return "the certificate was revoked";
    return refusalOf(certificate, this.#allowed);
  }

  #withRefusalMode(options: TlsOptions): TlsOptions {
    return this.#explainsRefusals ? { ...options, rejectUnauthorized: false } : options;
  }

  #reloadIfChanged(): void {
    const now = performance.now();
    if (this.#files === null || now - this.#checkedAt < RELOAD_CHECK_MS) return;
    this.#checkedAt = now;
    const task = `reload the TLS files of ${this.#files.certFile}`;
    try {
      this.#reload(this.#files);
      this.#onReload?.(task, undefined);
    } catch (error) {
      // A file may be briefly missing or partly written. The next check retries.
      this.#onReload?.(task, error);
    }
  }

  #reload(files: ClientTlsFiles): void {
    const stamp = stampOf(files);
    if (stamp === this.#stamp) return;
    const revoked = readRevoked(files, this.#x509);
    this.#options = this.#withRefusalMode(readOptions(files));
    this.#revoked = revoked;
    this.#stamp = stamp;
  }
}

/** Converts an OpenSSL error code, such as CERT_HAS_EXPIRED, to words. */
function inWords(error: unknown): string {
  return String(error).toLowerCase().replaceAll("_", " ");
}

function stampOf({ certFile, keyFile, trustedCaFile, crlFile }: ClientTlsFiles): string {
  return [certFile, keyFile, trustedCaFile, crlFile]
    .filter((file) => file !== undefined)
    .map((file) => {
      const { mtimeMs, ino, size } = statSync(file);
      return `${mtimeMs} ${ino} ${size}`;
    })
    .join();
}

function readOptions(files: ClientTlsFiles): TlsOptions {
  // As in etcd, configuring a trusted CA makes client certificates mandatory.
  const asks = files.clientCertAuth === true || files.trustedCaFile !== undefined;
  const { trustedCaFile, cipherSuites, minVersion = "TLSv1.2", maxVersion } = files;
  const options = {
    cert: readPem(files.certFile),
    key: readPem(files.keyFile),
    ...(trustedCaFile === undefined ? {} : { ca: readPem(trustedCaFile) }),
    ...(cipherSuites === undefined ? {} : { ciphers: cipherList(cipherSuites) }),
    requestCert: asks,
    rejectUnauthorized: asks,
    minVersion,
    ...(maxVersion === undefined ? {} : { maxVersion }),
  };
  checkPem(options, files.certFile);
  return options;
}

function readRevoked({ crlFile }: ClientTlsFiles, x509: X509 | null): ReadonlySet<string> {
  if (crlFile === undefined || x509 === null) return new Set();
  try {
    return revokedSerials(x509, readPem(crlFile));
  } catch (error) {
    if (KvError.is(error)) throw error;
    throw new KvError("invalid-options", `${crlFile} is not a certificate revocation list`, {
      cause: error,
    });
  }
}
