// The removal of what a one-off container has used.

import { type Client, ClientError } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { printable } from "../output/printable.js";

/**
 * Waits for a clean-up, and prints its failure as a warning. The command's result is that of its
 * container: a script that saw another exit code might run the container again.
 */
export async function cleanUp(
  { warn }: Pick<Context, "warn">,
  removal: Promise<void>,
): Promise<void> {
  try {
    await removal;
  } catch (error) {
    const hint = error instanceof CliError && error.hint ? `; hint: ${error.hint}` : "";
    warn(harmless(printable(`warning: ${messageOf(error)}${hint}`)));
  }
}

/** Tries to delete each of these volumes, and then throws if any is left. */
export async function removeVolumes(
  api: Client,
  names: Iterable<string>,
  options: { readonly force?: boolean } = {},
): Promise<void> {
  const left: string[] = [];
  let cause: unknown;
  for (const name of names) {
    try {
      await api.volumes.remove(name, options);
    } catch (error) {
      if (ClientError.is(error) && error.status === 404) continue;
      left.push(name);
      cause ??= error;
    }
  }
  if (left.length === 0) return;

  const hint = `flotilla volume rm ${left.join(" ")}`;
  throw new CliError(`cannot remove volume ${left.join(", ")}: ${messageOf(cause)}`, {
    hint,
    cause,
  });
}
