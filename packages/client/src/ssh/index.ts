export type { SshOptions } from "./ssh-options.js";
export { throughTunnel } from "./tunnel.js";
