/**
 * Managers without the capability `deployments` cannot run a deployment, so these functions plan it and
 * write the units from the client. Only `olderManagers()` imports this folder, so that it can be
 * deleted whole once no supported release lacks the capability. `kill` and `rm` need `deployment-queue`.
 */
export { removeProject } from "./down.js";
export { kill } from "./kill.js";
export { restartServices } from "./restart.js";
export { planRemoval } from "./rm.js";
export { rollback } from "./rollback.js";
export { startServices } from "./start.js";
export { stopServices } from "./stop.js";
export { up } from "./up.js";
