// Flotilla's own packages share these. They are not a public API: any release may change them.

export { type SharedConnection, shareConnection } from "../ssh/shared-connection.js";
export { directHost, sshArguments, sshHost, throughGate } from "../ssh/ssh-options.js";
export { type ContextBundle, decodeBundle, encodeBundle } from "./bundle.js";
export {
  CONTEXT_OPTIONS,
  type Contexts,
  contextsPath,
  type NamedContext,
  readContexts,
} from "./contexts-file.js";
export { endpointsOf } from "./endpoints.js";
export { readCredentials, resolveSettings } from "./settings.js";
