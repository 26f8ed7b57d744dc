import type { CopyRequest } from "@flotilla/client";
import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import { spanOption } from "../../options/span-option.js";

/** The options of `up` that make the project a copy of another. */
export interface CopyOptions {
  readonly from?: string;
  readonly checkpointOf?: string;
  readonly host?: readonly string[];
  readonly allowEgress?: boolean;
  readonly expire?: string;
}

/** A bare number would mean seconds, and remove the copy at once. */
const HAS_UNIT = /[a-z]\s*$/i;

/** Returns the part of the request that the options ask for. Throws if they are not valid. */
export function copyRequest(options: CopyOptions): { readonly copy?: CopyRequest } {
  const { from, checkpointOf, host: hosts, allowEgress, expire } = options;
  if (from === undefined) {
    const given = {
      "checkpoint-of": checkpointOf,
      host: hosts,
      "allow-egress": allowEgress,
      expire,
    };
    const [name] = Object.entries(given).find(([, value]) => value !== undefined) ?? [];
    if (name === undefined) return {};
    throw new CliError(`--${name} applies to a copy`, { hint: "add --from PROJECT", exitCode: 2 });
  }
  const revision =
    checkpointOf === undefined ? undefined : numberOption("--checkpoint-of", checkpointOf);
  return {
    copy: {
      from,
      ...(revision !== undefined && { checkpointOf: revision }),
      ...(hosts && { hosts: hosts.filter(Boolean) }),
      ...(allowEgress !== undefined && { allowEgress }),
      ...(expire !== undefined && { expireMs: expire === "never" ? null : expiryOf(expire) }),
    },
  };
}

function expiryOf(text: string): number {
  const expireMs = spanOption("--expire", text);
  if (HAS_UNIT.test(text) && expireMs > 0 && expireMs < 2 ** 50) return expireMs;
  throw new CliError(`--expire: "${text}" is not a time span such as 12h or 2d`, { exitCode: 2 });
}
