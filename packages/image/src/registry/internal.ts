// Flotilla's own packages share these. They are not a public API: any release may change them.

export { parseCertificates } from "./certificates.js";
export { dockerConfigPath } from "./docker-config.js";
export { isListed } from "./hosts.js";
