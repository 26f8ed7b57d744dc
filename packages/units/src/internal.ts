// Flotilla's own packages share these. They are not a public API: any release may change them.

export { fromCron } from "./calendar/cron.js";
export { healthTestCommand } from "./container/commands.js";
export { cdiCapability, composeValue, isCdiName } from "./container/compose-keys.js";
export { type ComposeSection, readComposeSection } from "./container/compose-section.js";
export { isDockerSocket } from "./container/docker-socket.js";
export { hostUsersNeed } from "./container/host-users.js";
export { withoutManagedKeys } from "./container/managed-keys.js";
export { podNameOf } from "./container/names.js";
export {
  containerHostName,
  fixedHostPorts,
  IPV6_PORTS_LABEL,
  isMacAddress,
  networkNameOf,
} from "./container/network.js";
export {
  formatNetworkLabel,
  type NetworkLabel,
  readNetworkLabel,
} from "./container/network-label.js";
export { checkPoolAddress, formatPool, parsePool } from "./container/pool.js";
export { expandKeyVariables } from "./container/translate/variables.js";
export {
  isUploadPath,
  readUploadCommand,
  UPLOAD_SCRIPTS,
  UPLOAD_VERSION_COMMAND,
} from "./container/uploads.js";
export { isVolumeName } from "./container/volumes.js";
export * from "./definition/index.js";
export { AUTOSCALE_LIMITS } from "./keys/autoscale-keys.js";
export { CAPABILITIES, ERROR_NUMBERS, SYSTEM_CALLS } from "./keys/kernel-names.js";
export { findSection } from "./keys/sections.js";
export { unitDropIns } from "./load/drop-ins.js";
export { BUILTIN_TARGETS } from "./names/builtin-targets.js";
export { UNIT_NAME_LENGTH_MAX } from "./names/unit-name.js";
export { podContainerFiles, withPodContainers } from "./pod/bundle.js";
export { isPodOwnedKey } from "./pod/owned-keys.js";
export { attachmentOf } from "./pod/read.js";
export { isQuadletName, QUADLET_TYPES } from "./quadlet/load.js";
export { type AutoUpdate, readAutoUpdate } from "./values/auto-update.js";
export { closest } from "./values/closest.js";
export { isEnvironmentName } from "./values/environment.js";
export { exitStatusName } from "./values/exit-status.js";
export { readAddressRange } from "./values/ingress-options.js";
export { readIngressRule } from "./values/ingress-rule.js";
export {
  isSecretName,
  readSecretReference,
  SECRET_NAME_RULE,
  type SecretReference,
} from "./values/secret-reference.js";
export { signalNumber } from "./values/signals.js";
export { unescapeText } from "./values/words.js";
