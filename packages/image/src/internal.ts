// Flotilla's own packages share these. They are not a public API: any release may change them.

export { ACI_MANIFEST_LABEL } from "./aci/labels.js";
export { digestOf } from "./oci/digest.js";
export { MAX_MANIFEST_BYTES } from "./oci/media-types.js";
export { formatPlatform } from "./oci/platform.js";
export type { Index } from "./oci/types.js";
export { currentDigest } from "./transfer/current-digest.js";
