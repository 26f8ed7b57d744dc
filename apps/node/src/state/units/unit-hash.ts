/**
 * A unit's hash identifies its container: launches, results, states and Docker's IDs are all derived from
 * it, and a machine replaces a container exactly if the hash changes.
 *
 * It is the SHA-1 of the file that the container was created from. A file that changes only how the
 * container is managed inherits that hash through a pin. Equal hashes therefore do not imply equal text.
 */
import { createHash } from "node:crypto";
import { type Pins, splitPins, withPins } from "@flotilla/client/internal";

/**
 * Its value is `SHA1.SHA256.CHECKSUM`: two digests of the original file, and one of the rest of the file that
 * has the pin. Any later edit, such as a secret's new version, fails the checksum and so ends the inheritance.
 */
export const ORIGIN_PIN = "origin:file";

/** The digests of a file, in hex. */
interface Digests {
  readonly sha1: string;
  readonly sha256: string;
}

/** Returns the hash of a unit file: the inherited one, or else the SHA-1 of its bytes, as in fleet. */
export function unitHash(content: string): string {
  return inheritedDigests(content)?.sha1 ?? digest("sha1", content);
}

/** Like {@link unitHash}, but with SHA-256. A container's writable layer is stored with it. */
export function unitSha256(content: string): string {
  return inheritedDigests(content)?.sha256 ?? digest("sha256", content);
}

/** Returns `content` with the hash of `predecessor`. Both must describe the same container. */
export function inheritHash(content: string, predecessor: string): string {
  const pins = withoutOrigin(splitPins(content).pins);
  const plain = withPins(content, pins);
  const checksum = digest("sha1", plain);

  const hash = unitHash(predecessor);
  const isOriginal = checksum === hash;
  if (isOriginal) return plain;

  const origin = [hash, unitSha256(predecessor), checksum].join(".");
  return withPins(content, { ...pins, [ORIGIN_PIN]: origin });
}

/** Returns all pins except {@link ORIGIN_PIN}. */
export function withoutOrigin({ [ORIGIN_PIN]: _origin, ...others }: Pins): Pins {
  return others;
}

function inheritedDigests(content: string): Digests | undefined {
  if (!content.includes(ORIGIN_PIN)) return undefined;

  const { pins } = splitPins(content);
  const [sha1, sha256, checksum] = pins[ORIGIN_PIN]?.split(".") ?? [];
  if (sha1 === undefined || sha256 === undefined) return undefined;

  const plain = withPins(content, withoutOrigin(pins));
  return checksum === digest("sha1", plain) ? { sha1, sha256 } : undefined;
}

function digest(algorithm: keyof Digests, text: string): string {
  return createHash(algorithm).update(text, "utf8").digest("hex");
}
