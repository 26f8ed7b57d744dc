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

/**
 * Returns the settings that expect `name`, or else the host of `address`, in the server's certificate.
 *
 * grpc-js always sends a server name, and Node refuses to send an IP address as one. So an
 * address is replaced in the handshake, and the certificate is still checked against it.
 */
export function grpcServerName(address: string, name?: string): GrpcServerName {
  const expected = name ?? hostOf(address);
  if (isIP(expected) !== 0) {
    return {
      channel: { "grpc.ssl_target_name_override": NO_NAME },
      verify: { checkServerIdentity: (_, cert) => checkServerIdentity(expected, cert) },
    };
  }
  const channel = name === undefined ? {} : { "grpc.ssl_target_name_override": name };
  return { channel, verify: {} };
}

function hostOf(address: string): string {
  return address.replace(/:\d+$/, "").replace(/^\[(.*)\]$/, "$1");
}
