// A saved listing records which version of its source each entry of a copy stands for.
import { readFileSync, writeFileSync } from "node:fs";
import { type Listing, parseListing, type Version } from "./scan.js";

/** Equals no real version, so the next copy replaces its entry. */
const UNKNOWN: Version = "?";

/** Reads a listing that {@link saveListing} has written. */
export function readListing(file: string): Listing {
  return parseListing(readFileSync(file));
}

/** Writes a listing, and does not sync it. It vouches only for the entries whose copy `isExact`. */
export function saveListing(
  file: string,
  listing: Listing,
  isExact: (version: Version, path: string) => boolean,
): void {
  const entries = [...listing].map(
    ([path, version]) => `${isExact(version, path) ? version : UNKNOWN}\0${path}\0`,
  );
  writeFileSync(file, entries.join(""), "latin1");
}

/** Compares versions without their devices, whose numbers may change at a boot. */
export function isSame(saved: Version | undefined, present: Version): boolean {
  const device = / \d+:/;
  return saved === present || saved?.replace(device, " ") === present.replace(device, " ");
}
