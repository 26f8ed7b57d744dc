export type { ChannelSource, Offer, Outcome } from "./channel.js";
export { type OciRepository, ociChannel } from "./oci.js";
export { type OmahaOptions, omahaChannel } from "./omaha.js";
