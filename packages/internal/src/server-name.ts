import { isIP } from "node:net";
import { checkServerIdentity, type PeerCertificate } from "node:tls";

/** The settings by which a grpc-js client names and verifies its server. */
export interface GrpcServerName {
  readonly channel: { readonly "grpc.ssl_target_name_override"?: string };
  readonly verify: {
    readonly checkServerIdentity?: (host: string, cert: PeerCertificate) => Error | undefined;
  };
}

/** No certificate has this name (RFC 6761), so a server answers as it does to no name. */
const NO_NAME = "unnamed.invalid";

/** TLS settings for a server that is known only by its address. */
export interface UnnamedServer {
  readonly servername: string;
  readonly checkServerIdentity: (host: string, cert: PeerCertificate) => Error | undefined;
}

/**
 * Returns TLS settings if `host` is an IP address, with or without brackets.
 *
 * grpc-js and undici's proxy agent always send a server name, and Node refuses to send an address as
 * one. So the address is replaced in the handshake, and the certificate is still checked against it.
 */
export function unnamedIfAddress(host: string): UnnamedServer | undefined {
  const address = withoutBrackets(host);
  if (isIP(address) === 0) return undefined;
  return {
    servername: NO_NAME,
    checkServerIdentity: (_, cert) => checkServerIdentity(address, cert),
  };
}

/** Returns the settings that expect `name`, or else the host of `address`, in the server's certificate. */
export function grpcServerName(address: string, name?: string): GrpcServerName {
  const expected = name ?? hostOf(address);
  const unnamed = unnamedIfAddress(expected);
  if (unnamed !== undefined) {
    const { servername, ...verify } = unnamed;
    return { channel: { "grpc.ssl_target_name_override": servername }, verify };
  }
  const channel = name === undefined ? {} : { "grpc.ssl_target_name_override": name };
  return { channel, verify: {} };
}

function hostOf(address: string): string {
  return withoutBrackets(address.replace(/:\d+$/, ""));
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[(.*)\]$/, "$1");
}
