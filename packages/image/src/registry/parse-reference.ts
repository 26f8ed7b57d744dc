import { ImageError } from "../errors.js";
import {
  type ImageReference,
  normalizeRegistry,
  referenceProblem,
  tryParseReference,
} from "./reference.js";

/**
 * Parses `[REGISTRY/]NAME[:TAG][@DIGEST]` by Docker's rules.
 *
 * @throws ImageError `invalid-reference`, with the reason.
 */
export function parseReference(text: string): ImageReference {
  const reference = tryParseReference(text);
  if (reference === undefined) throw new ImageError("invalid-reference", referenceProblem(text)!);
  return reference;
}

/** Extracts the registry from a host or URL, such as a key in Docker's `config.json`. */
export function tryParseServer(text: string): string | undefined {
  return normalizeRegistry(text.replace(/^https?:\/\//i, "").split("/")[0]!);
}

/**
 * Normalises a registry given as `HOST[:PORT]` or as a URL.
 *
 * @throws ImageError `invalid-reference`
 */
export function parseServer(text: string): string {
  const registry = tryParseServer(text);
  if (registry !== undefined) return registry;
  throw new ImageError(
    "invalid-reference",
    `invalid registry ${JSON.stringify(text)}: expected HOST or HOST:PORT`,
  );
}
