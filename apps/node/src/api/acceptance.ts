import type { Acceptance, Consequence } from "@flotilla/client";
import { describeRefusal, unaccepted } from "@flotilla/client/internal";
import * as v from "valibot";
import { NodeError } from "../errors.js";

const NAMES_MAX = 5_000;
/** A name can end in a path. */
const NAME_LENGTH_MAX = 8_192;

/** The field `accept` of a request's body. */
export const AcceptSchema: v.ExactOptionalSchema<
  v.GenericSchema<unknown, string[]>,
  undefined
> = v.exactOptional(
  v.pipe(v.array(v.pipe(v.string(), v.maxLength(NAME_LENGTH_MAX))), v.maxLength(NAMES_MAX)),
);

/** Throws NodeError `not-accepted` unless a request names all of its consequences. Call it before any change. */
export function refuseUnaccepted(
  consequences: readonly Consequence[] | undefined,
  { accept }: Acceptance,
): void {
  const missing = unaccepted(consequences ?? [], accept);
  if (missing.length === 0) return;
  const { message, details, hint } = describeRefusal(missing);
  throw new NodeError("not-accepted", message, {
    hint,
    diagnostics: details,
    consequences: missing,
  });
}
