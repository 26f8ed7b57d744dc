/** App Container images (ACIs), converted to and from the store's OCI images. */

export { isolationOf } from "./config.js";
export { type DiscoveryOptions, discoverKeys } from "./discovery.js";
export { type ExportOptions, exportAci } from "./export.js";
export {
  type ImportedAci,
  type ImportOptions,
  loadAci,
  pullAci,
  type TrustedKey,
} from "./import.js";
export { type OpenPgpKey, readOpenPgpKeys } from "./openpgp.js";
