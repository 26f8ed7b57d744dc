// A fixture is one archive for each release. `tar -xOf FILE ./recording.json` prints what the release reported.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import type { Observation } from "./observe.js";
import type { FixedSite } from "./site.js";

const FOLDER = join(import.meta.dirname, "../fixtures");
const SUFFIX = ".tar.zst";
const TAR = ["--numeric-owner", "--xattrs", "--xattrs-include=*"];

/** What a test needs besides the stored data. */
export interface Recording {
  readonly commit: string;
  /** A valid API token, and a revoked one. */
  readonly tokens: { readonly valid: string; readonly revoked: string };
  readonly observation: Observation;
  /** Whether the container on the manager saw an edit of its project's file. */
  readonly isInPlace: boolean;
}

const compareVersions = new Intl.Collator("en", { numeric: true }).compare;

/** Tells whether a release is `first` or a later one. */
export const isSince = (version: string, first: string): boolean =>
  compareVersions(version, first) >= 0;

/** The releases that have a fixture, oldest first. */
export const RECORDED = readdirSync(FOLDER)
  .filter((name) => name.endsWith(SUFFIX))
  .map((name) => name.slice(0, -SUFFIX.length))
  .sort(compareVersions);

/** Returns the uncompressed archive of a site whose machines are off. */
export function pack({ stored }: FixedSite, recording: Recording): Buffer {
  writeFileSync(join(stored, "recording.json"), JSON.stringify(recording, null, 1));
  // A pool of volumes has 2 GiB of allocated zeros, and tar skips only holes.
  const thin = ["sh", "-c", 'cp -a --sparse=always "$0" "$0.thin" && mv "$0.thin" "$0"', "{}", ";"];
  execFileSync("find", [stored, "-name", ".pool.img", "-exec", ...thin]);
  const args = ["-c", ...TAR, "--format=posix", "--sparse", "--sort=name"];
  const times = "--pax-option=delete=atime,delete=ctime";
  return execFileSync("tar", [...args, times, "-C", stored, "."], {
    maxBuffer: 2 ** 30,
    stdio: "pipe",
  });
}

/** Writes a release's fixture, and returns its size in bytes. */
export function save(version: string, archive: Buffer): number {
  const params = { [constants.ZSTD_c_compressionLevel]: 19, [constants.ZSTD_c_windowLog]: 25 };
  const compressed = zstdCompressSync(archive, { params });
  writeFileSync(join(FOLDER, version + SUFFIX), compressed);
  return compressed.length;
}

/** Gives a site a release's files: all of them, or only those at these paths. */
export function unpack({ stored }: FixedSite, version: string, paths = ["."]): Recording {
  const input = zstdDecompressSync(readFileSync(join(FOLDER, version + SUFFIX)));
  execFileSync("tar", ["-x", ...TAR, "-C", stored, "./recording.json", ...paths], { input });
  return JSON.parse(readFileSync(join(stored, "recording.json"), "utf8"));
}
