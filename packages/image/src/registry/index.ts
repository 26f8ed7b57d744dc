export { dockerCertificates, parseCertificates, systemCertificates } from "./certificates.js";
export {
  createRegistryClient,
  type RegistryClient,
  type RegistryClientOptions,
  type Repository,
  type RepositoryOptions,
} from "./client.js";
export type { CredentialProvider, RegistryCredentials } from "./credentials.js";
export {
  type DockerConfigOptions,
  dockerConfigPath,
  dockerCredentials,
  removeDockerCredentials,
  saveDockerCredentials,
} from "./docker-config.js";
export { isListed } from "./hosts.js";
export * from "./names.js";
export type { RetryOptions } from "./retry.js";
export {
  createTransport,
  type HttpRequest,
  type HttpResponse,
  type HttpTransport,
  type ProxyOptions,
  proxyFromEnvironment,
  type TlsSettings,
  type TransportOptions,
} from "./transport.js";
