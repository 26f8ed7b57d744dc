import type { DeploymentInfo } from "@flotilla/client";
import { printable } from "../../output/printable.js";
import { shortDigest } from "../../output/short-digest.js";

const WORDS = { new: "new version", previous: "previous version", unchanged: "unchanged" };

/** Returns the lines that say which version each service has after a failed deployment. */
export function versionLines({ versions = [] }: DeploymentInfo): string[] {
  if (versions.length === 0) return [];
  const width = Math.max(...versions.map(({ service }) => service.length));
  const lines = versions.map(({ service, version, image, digest, status, containers }) => {
    const count = containers > 1 ? ` x${containers}` : "";
    const pinned = digest ? `${image} (${shortDigest(digest)})` : image;
    // A plain unit has no image.
    const facts = [...(pinned ? [pinned] : []), status + count];
    const word = WORDS[version].padEnd(WORDS.previous.length);
    return printable(`  ${service.padEnd(width)}  ${word}  ${facts.join(", ")}`);
  });
  return ["The services are left in this state:", ...lines];
}
