import {
  familiarReference,
  formatReference,
  type ImageReference,
  isDiscoverable,
  referenceProblem,
  tryParseReference,
} from "@flotilla/image/reference";
import { NodeError } from "../../errors.js";
import type { RegistryAccess } from "./jobs.js";

/** Returns true if the text is a well-formed digest, and so safe in keys and paths. */
export function isDigest(text: string): boolean {
  return /^(?:sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$/.test(text);
}

/** Parses a reference. Throws `bad-request` with the reason if it is invalid. */
export function parseReference(text: string): ImageReference {
  const reference = tryParseReference(text);
  if (reference !== undefined) return reference;
  throw new NodeError("bad-request", referenceProblem(text) ?? "invalid image reference");
}

/** Returns the canonical form of a reference. Throws `bad-request` if it is invalid. */
export function canonical(text: string): string {
  return formatReference(parseReference(text));
}

/** Returns the canonical form of a name for a new tag. Throws `bad-request` if it has a digest. */
export function canonicalTag(text: string): string {
  const reference = parseReference(text);
  if (reference.digest === undefined) return formatReference(reference);
  throw new NodeError("bad-request", `cannot use ${text} as a tag: it contains a digest`, {
    hint: "write NAME[:TAG]",
  });
}

/**
 * Returns false for names that only the cluster can have: `localhost/NAME`, where no registry
 * listens, digests and ACIs. They are never pulled from a registry implicitly.
 */
export function mayBeInRegistry(text: string): boolean {
  const isId = /^(?:sha\d+:[0-9a-f]+|[0-9a-f]{12,})$/.test(text);
  const { scheme, registry } = tryParseReference(text) ?? {};
  return !isId && scheme === undefined && registry !== "localhost";
}

/**
 * Removes all logins but the caller's own. Throws `not-allowed` for a registry at a loopback or
 * link-local address, which only the machine itself can reach.
 */
export function callerOnly(reference: string, { logins, cas }: RegistryAccess): RegistryAccess {
  const { hostname = "localhost" } =
    URL.parse(`https://${parseReference(reference).registry}`) ?? {};
  if (/^(?:(?:.*\.)?localhost\.?|(?:0|127|169\.254)\.[\d.]+|\[.*\])$/.test(hostname)) {
    throw new NodeError(
      "not-allowed",
      `cannot pull ${reference}: its registry is local to a machine`,
      {
        hint: "an admin can grant the image with flotilla project grant",
      },
    );
  }
  return { logins: logins.slice(0, 1), cas, callerOnly: true };
}

/** Returns true for an `aci://` name that appc discovery can look up. */
export function mayBeDiscovered(text: string): boolean {
  const { scheme, registry = "", port, digest } = tryParseReference(text) ?? {};
  return scheme === "aci" && digest === undefined && isDiscoverable(registry, port);
}

/** Returns a reference in the form that users write, or the first 12 digits of a digest. */
export function displayName(text: string): string {
  if (isDigest(text)) return text.slice(7, 19);
  const reference = tryParseReference(text);
  return reference === undefined ? text : familiarReference(reference);
}
