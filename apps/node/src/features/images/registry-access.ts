import {
  type CredentialProvider,
  dockerCertificates,
  dockerCredentials,
  proxyFromEnvironment,
  type RegistryClientOptions,
  systemCertificates,
  type TransportOptions,
} from "@flotilla/image/registry";
import type { RegistryAccess } from "./jobs.js";

/** Returns this machine's settings for connections to registries and other sites with images. */
export function connectionOptions(insecure: readonly string[]): TransportOptions {
  const proxy = proxyFromEnvironment(process.env);
  return { proxy, insecure, ca: () => systemCertificates(process.env) };
}

/**
 * Returns the client options for a job's logins and CAs. This machine's Docker configuration has
 * the last login to try, and its `/etc/docker/certs.d` adds certificates.
 */
export function accessOptions({ logins, cas, callerOnly }: RegistryAccess): RegistryClientOptions {
  const ofHost = <T>(byHost: Readonly<Record<string, T>>, host: string): T | undefined =>
    Object.hasOwn(byHost, host) ? byHost[host] : undefined;
  const given = logins.map(
    (byHost): CredentialProvider =>
      (host) =>
        ofHost(byHost, host),
  );
  return {
    fallbackCredentials: callerOnly
      ? given
      : [...given, dockerCredentials({ environment: process.env })],
    async tls(host) {
      const { ca = [], client } = await dockerCertificates(host);
      return { ca: ca.concat(ofHost(cas, host) ?? []), client: callerOnly ? undefined : client };
    },
  };
}
