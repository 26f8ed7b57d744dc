/**
 * The managers of earlier releases leave decisions to the client. Without the capability `selection`, they
 * cannot select services, and without `deployments` the client also writes the units. Only
 * `deployment/dispatch.ts` imports this folder, so that it can be deleted whole once no supported release
 * needs it.
 */
export { machinesOf } from "./machines-of.js";
export { MANAGERS } from "./managers.js";
export { rollback } from "./rollback.js";
export { suits } from "./suits.js";
export { guardName } from "./unique-name.js";
export { unneededMates } from "./unneeded-mates.js";
export { up } from "./up.js";
