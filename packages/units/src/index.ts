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
export { checkContainerIntent } from "./container/detect.js";
export { containerNameOf, serviceNameOf } from "./container/names.js";
export type * from "./container/types.js";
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
export { unitJsonSchema } from "./keys/json-schema.js";
export type { SectionSpec } from "./keys/section-table.js";
export { findKey, SECTIONS } from "./keys/sections.js";
export type {
  KeySpec,
  KeyTable,
  ValueContext,
  ValueProblem,
  ValueType,
} from "./keys/value-type.js";
export type { VolumePolicy } from "./keys/volume-policy-key.js";
export { memoryFileSystem, type UnitFileSystem } from "./load/file-system.js";
export { folderNames, SYSTEM_UNIT_PATHS } from "./load/search-path.js";
export { type StoredUnit, UnitStore, type UnitStoreOptions } from "./load/unit-store.js";
export { type HealthCheck, type HealthSettings, readHealth } from "./model/health-section.js";
export { checkDropIn, checkUnit, type LoadOptions, loadUnit, readSettings } from "./model/load.js";
export type { MachineSize } from "./model/resource-sections.js";
export type { SettingsBySection } from "./model/settings.js";
export { escapeUnitName, unescapeUnitName, unescapeUnitNameBytes } from "./names/escape.js";
export { mangleUnitName, mountsOfPath, unitNameOfPath } from "./names/mangle.js";
export { instanceName, isValidUnitName, parseUnitName } from "./names/unit-name.js";
export type * from "./pod/types.js";
export { quadletDropIns } from "./quadlet/drop-ins.js";
export {
  checkQuadlet,
  checkQuadletDropIn,
  loadQuadlet,
  type QuadletModel,
  type QuadletOptions,
  type QuadletResult,
} from "./quadlet/load.js";
export type * from "./quadlet/types.js";
export { addAssignment, removeAssignment, setAssignment } from "./syntax/edit.js";
export { parseUnitFile, serializeUnitFile } from "./syntax/parse.js";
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
export { expandEnvironment } from "./values/environment.js";
export { type EnvironmentFile, parseEnvironmentFile } from "./values/environment-file.js";
export {
  type ExecLine,
  type ExecProblem,
  type Expand,
  parseCommand,
  parseExecLine,
} from "./values/exec.js";
export { parseExitStatus } from "./values/exit-status.js";
export type { IngressForwardAuth, IngressOptions } from "./values/ingress-options.js";
export type { IngressRule } from "./values/ingress-rule.js";
export { compilePattern, pathMatch } from "./values/path-match.js";
export { quoteArgument, quoteCommand, quoteVariable, quoteWord } from "./values/quote.js";
export { parseBoolean, parsePercent, parseSize } from "./values/scalars.js";
export { parseSignal } from "./values/signals.js";
export { type Expansion, expandSpecifiers } from "./values/specifiers.js";
export { formatTimeSpan, parseTimeSpan } from "./values/time-span.js";
export { splitWords, type WordOptions } from "./values/words.js";
