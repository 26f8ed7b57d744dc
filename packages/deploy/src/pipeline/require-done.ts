import type { Consequence, DeploymentInfo } from "@flotilla/client";
import { describeUndone, requested } from "@flotilla/client/internal";
import type { DeployContext } from "../context.js";
import { DeployError } from "../errors.js";

/** Throws `left-undone` unless the caller has accepted all of this undone work. Warns of the accepted part. */
export function requireDone(
  { consent, warn }: Pick<DeployContext, "consent" | "warn">,
  undone: readonly Consequence[] = [],
  deployment?: DeploymentInfo,
): void {
  const missing = consent.missing(undone);
  for (const { message } of undone.filter((each) => !missing.includes(each))) {
    warn({ code: "cluster", message: requested(`warning: ${message}`) });
  }
  if (missing.length === 0) return;

  const { message, details, hint } = describeUndone(missing);
  throw new DeployError("left-undone", message, { details, hint, deployment, undone: missing });
}
