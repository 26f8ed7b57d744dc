export { dockerCertificates, systemCertificates } from "./certificates.js";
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
  dockerCredentials,
  removeDockerCredentials,
  saveDockerCredentials,
} from "./docker-config.js";
export {
  familiarReference,
  formatReference,
  type ImageReference,
  parseReference,
  tryParseReference,
} from "./names.js";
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
