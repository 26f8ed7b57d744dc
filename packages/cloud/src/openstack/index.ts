export { type LoadOptions, loadOpenStackCredentials } from "./config/load.js";
export { createOpenStackProvider, type OpenStackOptions } from "./provider.js";
export type { OpenStackSettings } from "./settings.js";
