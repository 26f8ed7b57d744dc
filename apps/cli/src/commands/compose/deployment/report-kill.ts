import type { KilledContainer, ReachedContainer } from "@flotilla/client";
import type { Context } from "../../../command-context.js";
import { printable } from "../../../output/printable.js";
import { shownName } from "../../../projects/deployed.js";

/** Prints a line for each container that a kill has signalled or stopped. */
export async function reportKill(
  { output }: Context,
  killed: readonly KilledContainer[],
  signal: string,
  unconfirmed: readonly ReachedContainer[],
): Promise<void> {
  const resultOf = ({ unit, isStopped }: KilledContainer): string => {
    if (!isStopped) return `sent ${signal}`;
    return unconfirmed.some((each) => each.unit === unit) ? "stop requested" : "stopped";
  };

  // The containers of a global service have one name, and share a line.
  const lines = new Set(killed.map((each) => `${shownName(each)}: ${resultOf(each)}`));
  for (const line of lines) await output.say(`  ${printable(line)}\n`);
}
