export type {
  CallOptions,
  Provider,
  Server,
  ServerRequest,
  ServerSize,
  ServerState,
  ServerTags,
} from "./provider.js";
export {
  ProviderError,
  type ProviderErrorCode,
  type ProviderErrorOptions,
} from "./provider-error.js";
