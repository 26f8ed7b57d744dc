import type { Consequence } from "@flotilla/client";
import { Consent, describeRefusal } from "@flotilla/client/internal";
import { printable } from "@flotilla/internal";
import { CliError } from "../errors.js";
import { confirm } from "./confirm.js";

/** Returns a command's consent: the values of `--accept`, and the answers at a terminal. */
export function commandConsent(accept: readonly string[], print: (line: string) => void): Consent {
  // An answer from a pipe was written without seeing the question, so it names nothing.
  if (!process.stdin.isTTY || !process.stderr.isTTY) return new Consent({ accept });

  async function ask(consequences: readonly Consequence[]): Promise<boolean> {
    const { harms, details, hint } = describeRefusal(consequences);
    print(`This can ${harms}:`);
    for (const line of details) print(printable(`  ${line}`));
    if (await confirm()) return true;
    throw new CliError("not confirmed; nothing was changed", { code: "not-accepted", hint });
  }
  return new Consent({ accept, ask });
}
