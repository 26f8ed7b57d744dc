import type { CredentialsByRegistry } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { tryParseReference } from "@flotilla/image/reference";
import { messageOf } from "@flotilla/internal";
import type { Environment, Warn } from "../context.js";

/** Looks up the user's Docker logins for the registries of these references, and no others. */
export async function findCredentials(
  references: readonly string[],
  environment: Environment,
  warn: Warn,
): Promise<CredentialsByRegistry> {
  const parsed = references.flatMap((each) => tryParseReference(each) ?? []);
  const registries = new Set(parsed.flatMap(({ scheme, registry }) => (scheme ? [] : registry)));
  if (registries.size === 0) return {};
  const lookUp = (await import("./docker-config.js")).dockerCredentials({ environment });
  const logins = [];
  for (const registry of registries) {
    try {
      const login = await lookUp(registry);
      if (login !== undefined) logins.push([registry, login]);
    } catch (error) {
      // The image may be public or in the cluster already.
      const message = `cannot read your login for ${registry}: ${messageOf(error)}`;
      warn({ code: "docker-config", message: harmless(message) });
    }
  }
  return Object.fromEntries(logins);
}
