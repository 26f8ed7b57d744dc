import type { ServerResponse } from "node:http";
import type { Consequence } from "@flotilla/client";

/** Narrows what one response reveals. */
export interface ResponseFilter {
  /** Maps a JSON body, a job's result or an event. An event that maps to undefined is not sent. */
  readonly value: (value: never) => unknown;
  /** Maps each text of an error. */
  readonly errorText: (text: string) => string;
}

/** The parts of an error that are free text. */
interface ErrorTexts {
  readonly message: string;
  readonly hint?: string | undefined;
  readonly diagnostics?: readonly string[] | undefined;
  readonly consequences?: readonly Consequence[] | undefined;
}

const filters = new WeakMap<ServerResponse, readonly ResponseFilter[]>();

/** Applies a filter to everything that is sent through this response from now on, after earlier ones. */
export function filterResponse(response: ServerResponse, filter: ResponseFilter): void {
  filters.set(response, [...(filters.get(response) ?? []), filter]);
}

/** Tells whether any filter applies to a response. */
export function isFiltered(response: ServerResponse): boolean {
  return filters.has(response);
}

/** Returns a value as the response's caller may see it. */
export function filteredValue(response: ServerResponse, value: unknown): unknown {
  let shown = value;
  for (const filter of filters.get(response) ?? []) {
    if (shown !== undefined) shown = filter.value(shown as never);
  }
  return shown;
}

/** Returns an error as the response's caller may see it. */
export function filteredError<E extends ErrorTexts>(response: ServerResponse, error: E): E {
  const all = filters.get(response);
  if (all === undefined) return error;
  const text = (given: string): string => all.reduce((rest, one) => one.errorText(rest), given);
  const { message, hint, diagnostics, consequences } = error;
  return {
    ...error,
    message: text(message),
    ...(hint && { hint: text(hint) }),
    ...(diagnostics && { diagnostics: diagnostics.map(text) }),
    ...(consequences && { consequences: consequences.map((each) => withTexts(each, text)) }),
  };
}

function withTexts(consequence: Consequence, text: ResponseFilter["errorText"]): Consequence {
  const { message, hint } = consequence;
  return { ...consequence, message: text(message), ...(hint && { hint: text(hint) }) };
}
