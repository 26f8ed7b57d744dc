import { readFileSync, statSync } from "node:fs";
import {
  createSecureContext,
  type SecureContextOptions,
  type TLSSocket,
  type TlsOptions,
} from "node:tls";
import { KvError } from "../api/errors.js";
import { type AllowedNames, refusalOf } from "./allowed-names.js";
import { selfSigned } from "./certificate.js";
import { cipherList } from "./cipher-suites.js";
import { revokedSerials } from "./revocation.js";
import type { ClientTls, ClientTlsFiles } from "./types.js";
import { loadX509, type X509 } from "./x509.js";

/** Between two looks at the files, milliseconds: connections within it share one. */
const LOOK_MS = 1000;

/** Where an identity has its parts from: files, or what was made once. */
export interface IdentityParts {
  readonly files: ClientTlsFiles | null;
  readonly fixed: TlsOptions;
  readonly commonNames?: readonly string[];
  /** Who shows no certificate that is trusted gets a connection on which {@link ServerIdentity.refuses} says why. */
  readonly tellsWhy?: boolean;
}

/** Of the port for clients; "auto" makes a certificate for `hosts`. Throws as {@link ServerIdentity}. */
export async function clientIdentity(
  tls: ClientTls,
  hosts: readonly string[],
  validYears: number,
): Promise<ServerIdentity> {
  if (tls !== "auto") return await ServerIdentity.open({ files: tls, fixed: {} });
  return await ServerIdentity.open({ files: null, fixed: await selfSigned(hosts, validYears) });
}

/**
 * What a port shows and asks of those who connect. Files are looked at again as connections come, so that
 * a renewed certificate or authority holds without a restart; one that cannot be read leaves what was
 * there before.
 */
export class ServerIdentity {
  readonly #files: ClientTlsFiles | null;
  readonly #allowed: AllowedNames;
  readonly #tellsWhy: boolean;
  /** Loaded only if there is a revocation list. */
  readonly #x509: X509 | null;
  #options: TlsOptions;
  #revoked: ReadonlySet<string> = new Set();
  #stamp = "";
  #looked = performance.now();

  /** Throws KvError `invalid-options` when a file cannot be read or does not hold what it should. */
  static async open(parts: IdentityParts): Promise<ServerIdentity> {
    return new ServerIdentity(parts, parts.files?.crlFile === undefined ? null : await loadX509());
  }

  private constructor(
    { files, fixed, commonNames = [], tellsWhy = false }: IdentityParts,
    x509: X509 | null,
  ) {
    this.#x509 = x509;
    this.#files = files;
    this.#tellsWhy = tellsWhy;
    this.#allowed = { commonNames, hostnames: files?.allowedHostnames ?? [] };
    this.#options = this.#asking(files === null ? fixed : readOptions(files));
    if (files === null) return;
    this.#revoked = readRevoked(files, x509);
    this.#stamp = stampOf(files);
  }

  /** The common name of a client's certificate is its user. */
  get namesUsers(): boolean {
    return this.#files?.clientCertAuth === true;
  }

  /** As the files are now; the same object as long as they do not change. */
  get options(): TlsOptions {
    this.#look();
    return this.#options;
  }

  /** Why the caller with this certificate is not let in; null for one that is. */
  refuses(socket: TLSSocket): string | null {
    if (this.#tellsWhy) {
      // Node takes a resumed session without a certificate for an authorized one.
      if (socket.getPeerX509Certificate() === undefined) return "no certificate was presented";
      if (!socket.authorized) return inWords(socket.authorizationError);
    }
    const { commonNames, hostnames } = this.#allowed;
    if (this.#revoked.size + commonNames.length + hostnames.length === 0) return null;
    const certificate = socket.getPeerCertificate();
    if (this.#revoked.has(certificate.serialNumber)) return "the certificate was revoked";
    return refusalOf(certificate, this.#allowed);
  }

  #asking(options: TlsOptions): TlsOptions {
    return this.#tellsWhy ? { ...options, rejectUnauthorized: false } : options;
  }

  #look(): void {
    const now = performance.now();
    if (this.#files === null || now - this.#looked < LOOK_MS) return;
    this.#looked = now;
    try {
      const stamp = stampOf(this.#files);
      if (stamp === this.#stamp) return;
      const revoked = readRevoked(this.#files, this.#x509);
      this.#options = this.#asking(readOptions(this.#files));
      this.#revoked = revoked;
      this.#stamp = stamp;
    } catch {
      // Written half, or gone for a moment: the next look finds it.
    }
  }
}

/** Node's error of a socket is OpenSSL's code, as CERT_HAS_EXPIRED. */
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
  // etcd's rule: an authority that is named is asked of everybody.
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

/** Throws KvError `invalid-options` for PEM that cannot be used, as a certificate that its key does not fit. */
export function checkPem(options: SecureContextOptions, certFile: string | undefined): void {
  try {
    createSecureContext(options);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    const of = certFile === undefined ? "the CA file" : `${certFile} and its key`;
    throw new KvError("invalid-options", `cannot use ${of}: ${why}`, { cause: error });
  }
}

export function readPem(file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new KvError("invalid-options", `cannot read the TLS file ${file}: ${why}`, {
      cause: error,
    });
  }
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
