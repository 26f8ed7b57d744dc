import { ClientError } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";

/** Names the credentials of CI jobs that a change of the managers has left behind. */
export async function warnOfCredentials({
  api,
  warn,
}: Pick<Context, "api" | "warn">): Promise<void> {
  const report = await api.doctor().catch((error: unknown) => {
    // The change is complete, and may have removed the only machine that this command knew.
    if (!ClientError.is(error)) throw error;
  });
  for (const { code, what, hint = "" } of report?.findings ?? []) {
    if (code === "context-outdated")
      warn(harmless(`warning: ${printable(what)}\n  hint: ${printable(hint)}`));
  }
}
