import { isDeepStrictEqual } from "node:util";
import type { ContainerSection } from "@flotilla/units";
import type { AttachmentRecord } from "./records.js";

/**
 * Tells whether a worker may store an attachment of one of its units. Without this check it could give
 * itself another service's alias, and so receive that service's connections.
 */
export function mayAttach(
  record: AttachmentRecord,
  stored: AttachmentRecord | undefined,
  declared: Pick<ContainerSection, "networks" | "instanceNames"> | undefined,
): boolean {
  // During a rolling update, the running container belongs to the unit's previous file.
  if (stored && isDeepStrictEqual({ ...stored, healthy: record.healthy }, record)) return true;
  if (declared === undefined) return false;
  const isDeclared = ({ name, aliases }: AttachmentRecord["networks"][number]): boolean =>
    declared.networks.some(
      (network) => matches(network.name, name) && allMatch(network.aliases, aliases),
    );
  // A host name that is derived from ContainerName= loses the `%` of its specifiers.
  const hasSpecifier = declared.instanceNames.some((name) => name.includes("%"));
  return (
    record.networks.every(isDeclared) &&
    (hasSpecifier || allMatch(declared.instanceNames, record.names))
  );
}

function allMatch(patterns: readonly string[], names: readonly string[]): boolean {
  return (
    names.length <= patterns.length &&
    names.every((name) => patterns.some((pattern) => matches(pattern, name)))
  );
}

/** Specifiers that only the machine can expand, such as `%H`, stand for any text. */
function matches(pattern: string, name: string): boolean {
  const [head = "", ...rest] = pattern.split(/%./);
  return rest.length === 0 ? name === head : name.startsWith(head) && name.endsWith(rest.at(-1)!);
}
