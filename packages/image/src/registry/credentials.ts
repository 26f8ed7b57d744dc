/** Credentials for one registry. */
export type RegistryCredentials =
  | { readonly username: string; readonly password: string }
  /** An OAuth 2 refresh token, exchanged for access tokens at the registry's token service. */
  | { readonly identityToken: string }
  /** A bearer token that is sent to the registry as it is. */
  | { readonly registryToken: string };

/**
 * Looks up the credentials for a normalised registry host (`docker.io`, `localhost:5000`).
 * Undefined means anonymous access. It is called again whenever a registry asks for authentication.
 */
export type CredentialProvider = (
  registry: string,
) => Promise<RegistryCredentials | undefined> | RegistryCredentials | undefined;
