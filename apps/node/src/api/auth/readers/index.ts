// The role `read` gets no value that may be a secret. The router applies these rules to each of its
// responses, so no handler has to know them.

import type {
  IngressAddress,
  JournalLine,
  RolloutRevision,
  Route,
  UnitDetail,
  UnitInfo,
  UnitStatusReport,
} from "@flotilla/client";
import { HIDDEN } from "@flotilla/client/internal";
import { hasText } from "../../journal-matches.js";
import { filterResponse } from "../../response-filter.js";
import type { Call } from "../../router.js";
import type { Caller } from "../caller.js";
import { hideImageHistory, hideImageValues } from "./images.js";
import { hideLineDetails, hideQuotes, hideRuntimeError } from "./messages.js";
import { hideValues } from "./unit-text.js";

export { hideValues, shownLines } from "./unit-text.js";

/** Maps a route's body, or one line of its stream. A line that maps to undefined is not sent. */
type Rule = (value: never, query: URLSearchParams) => unknown;

/** The routes that return parts of a unit or an image. All others return only messages about them. */
const RULES: Partial<Record<Route, Rule>> = {
  "GET /flotilla/v1/images/:reference": hideImageValues,
  "GET /flotilla/v1/images/:reference/history": hideImageHistory,
  "GET /flotilla/v1/ingress/addresses": (all: IngressAddress[]) => all.map(floatingAddress),
  "GET /flotilla/v1/rollouts/:name/history": (all: RolloutRevision[]) => all.map(withHiddenFile),
  "GET /flotilla/v1/units": (all: UnitInfo[]) => all.map(unit),
  "GET /flotilla/v1/units/:name": (detail: UnitDetail) => withHiddenFile(unit(detail)),
  "GET /flotilla/v1/units/:name/journal": matchingLine,
  "GET /flotilla/v1/units/:name/journal/search": matchingLine,
  "GET /flotilla/v1/units/:name/status": (all: UnitStatusReport[]) => all.map(status),
};

/** Tells whether values are hidden from a caller. The role `deploy` could run a unit that prints them. */
export function isReader({ role }: Caller): boolean {
  return role === "read";
}

/** Hides the values in everything that is sent to a reader in answer to this call. */
export function hideFromReader(route: string, { response, query }: Call): void {
  const rule = RULES[route as Route] ?? withHiddenQuotes;
  filterResponse(response, { value: (value) => rule(value, query), errorText: hideQuotes });
}

/** Returns a copy of a value, without the quotes of a unit in its texts. */
export function withHiddenQuotes<T>(value: T): T {
  if (typeof value === "string") return hideQuotes(value) as T;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(withHiddenQuotes) as T;
  const fields = Object.entries(value).map(([name, field]) => [name, withHiddenQuotes(field)]);
  return Object.fromEntries(fields);
}

/** A unit's sites are values of its labels or variables. */
function unit<T extends UnitInfo & { readonly content?: string }>(info: T): T {
  const { sites: _sites, content, ...rest } = info;
  return { ...withHiddenQuotes(rest), ...(content !== undefined && { content }) } as T;
}

function withHiddenFile<T extends { readonly content: string }>(owner: T): T {
  return { ...owner, content: hideValues(owner.content) };
}

function floatingAddress(address: IngressAddress): IngressAddress {
  return address.command === undefined ? address : { ...address, command: HIDDEN };
}

function status(report: UnitStatusReport): UnitStatusReport {
  const { healthFailure, journal } = report;
  return {
    ...report,
    ...(healthFailure && { healthFailure: { ...healthFailure, reason: HIDDEN } }),
    journal: journal.map(journalLine),
  };
}

function journalLine(line: JournalLine): JournalLine {
  const names = Object.keys(line.fields ?? {});
  const runtimeError = line.source === "stderr" ? hideRuntimeError(line.message) : undefined;
  return {
    ...line,
    ...(line.source === "supervisor" && { message: hideLineDetails(line.message) }),
    ...(runtimeError && { identifier: HIDDEN, message: runtimeError }),
    ...(line.fields && { fields: Object.fromEntries(names.map((name) => [name, HIDDEN])) }),
  };
}

/** Drops a line that a search has found by its hidden part, which could be guessed letter by letter. */
function matchingLine(line: JournalLine, query: URLSearchParams): JournalLine | undefined {
  const shown = journalLine(line);
  const text = query.get("text");
  if (text === null || shown.message === line.message) return shown;
  return hasText(shown, text) ? shown : undefined;
}
