// The options of the public functions, for the warning about unknown ones.

import type { KnownOptions } from "@flotilla/internal/options";
import type { AnalyzeCalendarOptions } from "./analyze/calendar.js";
import type { EscapeOptions } from "./analyze/escape.js";
import type { analyzeTimeSpan } from "./analyze/time-span.js";
import type { TimestampOptions } from "./calendar/timestamp.js";
import type { OrderOptions } from "./graph/check-order.js";
import type { UnitStoreOptions } from "./load/unit-store.js";
import type { LoadOptions } from "./model/load.js";
import type { escapeUnitName } from "./names/escape.js";
import type { nodeFileSystem } from "./node/file-system.js";
import type { systemTimeZones } from "./node/time-zones.js";
import type { QuadletOptions } from "./quadlet/load.js";
import type { parseUnitFile } from "./syntax/parse.js";
import type { quoteVariable } from "./values/quote.js";
import type { WordOptions } from "./values/words.js";

export const TIMESTAMP_OPTIONS: KnownOptions<TimestampOptions> = { now: true, zones: true };

export const ORDER_OPTIONS: KnownOptions<OrderOptions> = { cycles: true, nameOf: true };

export const UNIT_STORE_OPTIONS: KnownOptions<UnitStoreOptions> = {
  fileSystem: true,
  paths: true,
  label: true,
  specifiers: true,
  machine: true,
  dropIns: true,
};

export const LOAD_OPTIONS: KnownOptions<LoadOptions> = {
  specifiers: true,
  machine: true,
  dropIns: true,
};

export const ESCAPE_UNIT_NAME_OPTIONS: KnownOptions<Parameters<typeof escapeUnitName>[1]> = {
  path: true,
};

export const QUADLET_OPTIONS: KnownOptions<QuadletOptions> = { exists: true, dropIns: true };

export const PARSE_UNIT_FILE_OPTIONS: KnownOptions<Parameters<typeof parseUnitFile>[1]> = {
  file: true,
};

export const QUOTE_VARIABLE_OPTIONS: KnownOptions<Parameters<typeof quoteVariable>[2]> = {
  quadlet: true,
};

export const WORD_OPTIONS: KnownOptions<WordOptions> = {
  unquote: true,
  unescape: true,
  retainEscape: true,
  relaxEscapes: true,
  relaxQuotes: true,
};

export const ANALYZE_CALENDAR_OPTIONS: KnownOptions<AnalyzeCalendarOptions> = {
  iterations: true,
  baseTime: true,
  now: true,
  zones: true,
};

export const ESCAPE_OPTIONS: KnownOptions<EscapeOptions> = {
  suffix: true,
  template: true,
  instance: true,
  unescape: true,
  mangle: true,
  path: true,
};

export const ANALYZE_TIME_SPAN_OPTIONS: KnownOptions<Parameters<typeof analyzeTimeSpan>[1]> = {
  now: true,
  zones: true,
};

export const NODE_FILE_SYSTEM_OPTIONS: KnownOptions<Parameters<typeof nodeFileSystem>[0]> = {
  root: true,
  beforeRead: true,
};

export const SYSTEM_TIME_ZONES_OPTIONS: KnownOptions<Parameters<typeof systemTimeZones>[0]> = {
  local: true,
  folder: true,
  localFile: true,
};
