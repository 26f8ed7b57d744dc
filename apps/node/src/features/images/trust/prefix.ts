import {
  ACI_SCHEME,
  normalizeRegistry,
  repositoryName,
  tryParseReference,
} from "@flotilla/image/reference";
import { NodeError } from "../../../errors.js";
import { withoutDefaultPort } from "./policy.js";

/** Returns the canonical form of a prefix of image names. Throws `bad-request`. */
export function normalizePrefix(text: string): string {
  const refuse = (reason: string, hint = "write REGISTRY[/PATH], such as example.com/team") =>
    new NodeError(
      "bad-request",
      `invalid prefix ${JSON.stringify(text.slice(0, 300))}: ${reason}`,
      {
        hint,
      },
    );
  const prefix = text.replace(/\/$/, "");
  if (prefix.startsWith(ACI_SCHEME)) {
    const aci = tryParseReference(`${prefix}/x`);
    if (aci === undefined) throw refuse("it is not the start of an ACI's name");
    return repositoryName(aci).slice(0, -"/x".length);
  }
  if (prefix.includes("://")) throw refuse("a prefix has no scheme");
  if (prefix.includes("*")) throw refuse("a prefix has no wildcards; it covers all names below it");
  if (/@|\/.*:/.test(prefix)) throw refuse("a prefix has no tag or digest");
  if (/^[a-z0-9_-]+$/.test(prefix) && prefix !== "localhost") {
    const hint = `write docker.io/library/${prefix} for the image ${prefix}, or docker.io/${prefix} for ${prefix}/…`;
    throw refuse("it names no registry", hint);
  }
  // The added component keeps docker.io/acme from becoming docker.io/library/acme.
  const reference = prefix.includes("/") ? tryParseReference(`${prefix}/x`) : undefined;
  const registry = reference?.registry ?? normalizeRegistry(prefix);
  if (registry === undefined) throw refuse("it is not the start of a valid image name");
  const path = reference?.repository.split("/").slice(0, -1) ?? [];
  return [withoutDefaultPort(registry), ...path].join("/");
}
