// Flotilla's own packages share these. They are not a public API: any release may change them.

export { API_VERSION } from "./api/version.js";
export { readLineage } from "./member/lineage.js";
