import type { CredentialsByRegistry } from "@flotilla/client";
import { findCredentials } from "@flotilla/deploy/internal/light";
import type { Context } from "../command-context.js";
import type { Environment } from "../options/global-options.js";
import { warningPrinter } from "../output/warnings.js";

/** Looks up the user's Docker logins for these images, and warns of one that cannot be read. */
export function credentialsFor(
  references: readonly string[],
  environment: Environment,
  context: Context,
): Promise<CredentialsByRegistry> {
  return findCredentials(references, environment, warningPrinter(context));
}
