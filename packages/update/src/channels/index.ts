export type { ChannelSource, Offer, Outcome } from "./channel.js";
export { type OciRepository, ociChannel, RELEASE_MEDIA_TYPE } from "./oci.js";
export { type OmahaOptions, omahaChannel } from "./omaha.js";
