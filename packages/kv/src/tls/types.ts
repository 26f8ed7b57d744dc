/** TLS files and settings. Files are PEM and are reloaded when they change. */
export interface TlsFiles {
  readonly certFile: string;
  readonly keyFile: string;
  /** Certificate revocation list. */
  readonly crlFile?: string;
  /** A peer's or client's certificate must have one of these subject alternative names. */
  readonly allowedHostnames?: readonly string[];
  /** IANA names (`TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`); Node's choice by default. */
  readonly cipherSuites?: readonly string[];
  /** "TLSv1.2" by default. */
  readonly minVersion?: TlsVersion;
  /** Node's newest version by default. */
  readonly maxVersion?: TlsVersion;
}

export type TlsVersion = "TLSv1.2" | "TLSv1.3";

/** TLS files for the client port. */
export interface ClientTlsFiles extends TlsFiles {
  /** If set, clients must present a certificate signed by one of these CAs. */
  readonly trustedCaFile?: string;
  /**
   * Requires a client certificate signed by `trustedCaFile` or a system CA. With authentication
   * enabled, its common name is the user unless a token is sent.
   */
  readonly clientCertAuth?: boolean;
}

/** "auto" generates a self-signed certificate at each start. Clients must skip verification. */
export type ClientTls = ClientTlsFiles | "auto";

/** TLS files for peer connections, which always use mutual TLS. */
export interface PeerTlsFiles extends TlsFiles {
  readonly trustedCaFile: string;
  /** A peer's certificate must have one of these common names. */
  readonly allowedCommonNames?: readonly string[];
}

/** "auto" encrypts peer traffic, and admits anyone who knows the cluster token. */
export type PeerTls = PeerTlsFiles | "auto";
