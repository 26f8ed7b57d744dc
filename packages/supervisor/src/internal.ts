// Flotilla's own packages share these. They are not a public API: any release may change them.

export { systemClock } from "./clock.js";
export { shellExitCode } from "./container/shell-exit-code.js";
export { healthCommand } from "./container/until-healthy.js";
export { removeStalePaths } from "./service/cleanup-paths.js";
export { shouldRestart } from "./service/restart.js";
export { machineSize } from "./settings/machine-size.js";
export { whyUnsupported } from "./unit-entry.js";
