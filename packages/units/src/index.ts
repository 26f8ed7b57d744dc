export { fromCron } from "./calendar/cron.js";
export { formatCalendar } from "./calendar/format.js";
export { elapses, nextDate, nextElapse } from "./calendar/next.js";
export { parseCalendar } from "./calendar/parse.js";
export type { CalendarComponent, CalendarField, CalendarSpec } from "./calendar/spec.js";
export {
  intlTimeZones,
  type TimeZone,
  type TimeZones,
  UTC,
  type ZoneMoment,
} from "./calendar/time-zone.js";
export {
  formatRelative,
  formatTimestamp,
  parseTimestamp,
  type TimestampOptions,
} from "./calendar/timestamp.js";
export { healthTestCommand } from "./container/commands.js";
export { cdiCapability, composeValue, isCdiName } from "./container/compose-keys.js";
export { type ComposeSection, readComposeSection } from "./container/compose-section.js";
export { checkContainerIntent } from "./container/detect.js";
export { isDockerSocket } from "./container/docker-socket.js";
export { type HostUsersNeed, hostUsersNeed, type Privileges } from "./container/host-users.js";
export { withoutManagedKeys } from "./container/managed-keys.js";
export { containerNameOf, podNameOf, serviceNameOf } from "./container/names.js";
export {
  containerHostName,
  DEFAULT_NETWORK,
  fixedHostPorts,
  IPV6_PORTS_LABEL,
  isMacAddress,
} from "./container/network.js";
export {
  formatNetworkLabel,
  type NetworkLabel,
  readNetworkLabel,
} from "./container/network-label.js";
export { checkPoolAddress, formatPool, parsePool } from "./container/pool.js";
export { expandKeyVariables } from "./container/translate/variables.js";
export type * from "./container/types.js";
export {
  isUploadPath,
  readUploadCommand,
  UPLOAD_SCRIPTS,
  UPLOAD_VERSION_COMMAND,
} from "./container/uploads.js";
export { isVolumeName } from "./container/volumes.js";
export { formatDiagnostic } from "./diagnostics.js";
export { UnitsError, type UnitsErrorCode } from "./errors.js";
export { formatUnitFile } from "./format/format.js";
export { checkOrder, type OrderOptions, type UnitWithFiles } from "./graph/check-order.js";
export {
  type DependencyEdge,
  type DependencyGraph,
  type DependencyKind,
  dependencyGraph,
  formatDot,
  orderingCycles,
  withNames,
} from "./graph/graph.js";
export { NEEDS, namedBy, STOPS_WITH, type StoppingKind } from "./graph/needs.js";
export { AUTOSCALE_LIMITS } from "./keys/autoscale-keys.js";
export { unitJsonSchema } from "./keys/json-schema.js";
export { CAPABILITIES, ERROR_NUMBERS, SYSTEM_CALLS } from "./keys/kernel-names.js";
export type { SectionSpec } from "./keys/section-table.js";
export { findKey, findSection, SECTIONS } from "./keys/sections.js";
export type {
  KeySpec,
  KeyTable,
  ValueContext,
  ValueProblem,
  ValueType,
} from "./keys/value-type.js";
export type { VolumePolicy } from "./keys/volume-policy-key.js";
export { unitDropIns } from "./load/drop-ins.js";
export { memoryFileSystem, type UnitFileSystem } from "./load/file-system.js";
export { folderNames, SYSTEM_UNIT_PATHS } from "./load/search-path.js";
export { type StoredUnit, UnitStore, type UnitStoreOptions } from "./load/unit-store.js";
export { type HealthCheck, type HealthSettings, readHealth } from "./model/health-section.js";
export { checkDropIn, checkUnit, type LoadOptions, loadUnit, readSettings } from "./model/load.js";
export type { MachineSize } from "./model/resource-sections.js";
export type { SettingsBySection } from "./model/settings.js";
export { escapeUnitName, unescapeUnitName, unescapeUnitNameBytes } from "./names/escape.js";
export { mangleUnitName, mountsOfPath, unitNameOfPath } from "./names/mangle.js";
export {
  canBeTemplate,
  instanceName,
  isValidUnitName,
  parseUnitName,
  UNIT_NAME_LENGTH_MAX,
} from "./names/unit-name.js";
export { podContainerFiles, withoutPodContainers, withPodContainers } from "./pod/bundle.js";
export { isPodOwnedKey } from "./pod/owned-keys.js";
export { attachmentOf } from "./pod/read.js";
export type * from "./pod/types.js";
export { quadletDropIns } from "./quadlet/drop-ins.js";
export {
  checkQuadlet,
  checkQuadletDropIn,
  isQuadletName,
  loadQuadlet,
  QUADLET_TYPES,
  type QuadletModel,
  type QuadletOptions,
  type QuadletResult,
} from "./quadlet/load.js";
export type * from "./quadlet/types.js";
export { addAssignment, removeAssignment, setAssignment } from "./syntax/edit.js";
export { LINE_BYTES_MAX, parseUnitFile, serializeUnitFile } from "./syntax/parse.js";
export type {
  AssignmentNode,
  AssignmentPlace,
  BlankNode,
  Section,
  SectionNode,
  SyntaxNode,
  UnitFile,
} from "./syntax/tree.js";
export * from "./types.js";
export { type AutoUpdate, readAutoUpdate } from "./values/auto-update.js";
export { closest } from "./values/closest.js";
export {
  expandEnvironment,
  isEnvironmentAssignment,
  isEnvironmentName,
  parseEnvironment,
} from "./values/environment.js";
export { type EnvironmentFile, parseEnvironmentFile } from "./values/environment-file.js";
export {
  type ExecLine,
  type ExecProblem,
  type Expand,
  parseCommand,
  parseExecLine,
} from "./values/exec.js";
export { exitStatusName, parseExitStatus } from "./values/exit-status.js";
export {
  type IngressForwardAuth,
  type IngressOptions,
  type IngressProblem,
  readAddressRange,
} from "./values/ingress-options.js";
export * from "./values/ingress-rule.js";
export { compilePattern, pathMatch } from "./values/path-match.js";
export { quoteArgument, quoteCommand, quoteVariable, quoteWord } from "./values/quote.js";
export { parseBoolean, parseMode, parsePercent, parseSize } from "./values/scalars.js";
export * from "./values/secret-reference.js";
export { parseSignal, signalNumber } from "./values/signals.js";
export { type Expansion, expandSpecifiers } from "./values/specifiers.js";
export {
  formatMicroseconds,
  formatTimeSpan,
  MICROSECONDS_INFINITY,
  parseMicroseconds,
  parseTimeSpan,
} from "./values/time-span.js";
export {
  nextWord,
  splitWords,
  unescapeText,
  type Word,
  type WordOptions,
  type WordProblem,
} from "./values/words.js";
