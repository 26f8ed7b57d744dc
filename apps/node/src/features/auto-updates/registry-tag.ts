import { tryParseReference } from "@flotilla/image/reference";

/** Tells whether an image is named by a tag that a registry can move. */
export function isRegistryTag(image: string): boolean {
  const { registry, digest, scheme } = tryParseReference(image) ?? {};
  return registry !== "localhost" && digest === undefined && scheme === undefined;
}
