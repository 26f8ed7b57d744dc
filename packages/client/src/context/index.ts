export { type ContextBundle, decodeBundle, encodeBundle } from "./bundle.js";
export {
  type ConnectOptions,
  type ContextOptions,
  connectWithContext,
  connectWithCredential,
} from "./connect.js";
export {
  CONTEXT_OPTIONS,
  type Contexts,
  contextsPath,
  type Environment,
  type NamedContext,
  readContexts,
} from "./contexts-file.js";
export { endpointsOf } from "./endpoints.js";
export { type GivenSettings, readCredentials, resolveSettings } from "./settings.js";
