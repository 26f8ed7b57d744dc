export {
  type CallOptions,
  hasSameTags,
  type Provider,
  type Server,
  type ServerRequest,
  type ServerSize,
  type ServerState,
  type ServerTags,
} from "./provider.js";
export {
  ProviderError,
  type ProviderErrorCode,
  type ProviderErrorOptions,
} from "./provider-error.js";
