export type { Hypervisor, StandInServer } from "./compute.js";
export { fault, type Reply } from "./http.js";
export type { Tenant } from "./identity.js";
export { OpenStackStandIn } from "./stand-in.js";
