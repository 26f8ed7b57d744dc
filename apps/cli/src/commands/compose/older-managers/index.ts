/**
 * Managers without the capability `deployments` cannot run a deployment, so these functions plan it and
 * write the units from the client. Only `olderManagers()` imports this folder, so that it can be
 * deleted whole once no supported release lacks the capability.
 */
export { removeProject } from "./down.js";
export { restartServices } from "./restart.js";
export { rollback } from "./rollback.js";
export { startServices } from "./start.js";
export { stopServices } from "./stop.js";
export { removeUnusedFiles } from "./unused-files.js";
export { up } from "./up.js";
