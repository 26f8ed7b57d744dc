// Flotilla's own packages share these. They are not a public API: any release may change them.

export { DEFAULT_DOMAIN, DEFAULT_DOMAIN_ALIAS } from "./keys.js";
export { recordOf as encodeEndpoint } from "./register-options.js";
