import { execFileSync } from "node:child_process";
import { join } from "node:path";

/** The files of a self-signed certificate, which is a run's CA and serves its store and all clients. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** Returns where {@link createCertificate} writes. */
export function certificateIn(directory: string): CertificateFiles {
  return { cert: join(directory, "store.crt"), key: join(directory, "store.key") };
}

/** Creates the certificate with openssl. It is valid for 127.0.0.1. */
export function createCertificate(directory: string): void {
  const { cert, key } = certificateIn(directory);
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bench";
  const names = ["-addext", "subjectAltName=IP:127.0.0.1,DNS:localhost"];
  execFileSync("openssl", [...request.split(" "), ...names, "-out", cert, "-keyout", key], {
    stdio: "pipe",
  });
}

/** Returns the flags with which etcd and flotillad serve the store with mutual TLS. */
export function serverFlags(directory: string): string[] {
  const { cert, key } = certificateIn(directory);
  return [
    `--cert-file=${cert}`,
    `--key-file=${key}`,
    `--trusted-ca-file=${cert}`,
    "--client-cert-auth",
  ];
}

/** Returns the options with which a daemon connects to the store at HOST:PORT. */
export function clientOptions(directory: string, address: string): Record<string, string> {
  const { cert, key } = certificateIn(directory);
  return {
    store: `etcds://${address}`,
    "store-ca-file": cert,
    "store-cert-file": cert,
    "store-key-file": key,
  };
}
