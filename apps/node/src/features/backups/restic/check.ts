import type { Readable } from "node:stream";
import { finished } from "node:stream/promises";
import { splitLines } from "@flotilla/internal/node";
import { abandonedPacksIn, type Damage, damageIn, hasBadBlob } from "./damage-messages.js";
import { catchFailure } from "./error-output.js";
import type { Restic, RunOptions } from "./restic.js";
import { LONG_MS } from "./transfer.js";

/** Reads all data of the repository. Resolves to its damage, if it has any, and rejects for any other failure. */
export async function checkData(
  restic: Restic,
  signal: AbortSignal,
  onProgress: (text: string) => Promise<void>,
): Promise<Damage | undefined> {
  async function read(output: Readable): Promise<void> {
    for await (const text of splitLines(output)) {
      if (/packs$/.test(text)) await onProgress(text);
    }
  }
  return await check(restic, ["--read-data"], { signal, read, isExclusive: true });
}

/** Like {@link checkData}, but reads no file's content, and takes no lock. It finds no corrupt packs. */
export function checkStructure(restic: Restic, signal: AbortSignal): Promise<Damage | undefined> {
  return check(restic, ["--no-lock", "--with-cache"], { signal, isUrgent: true });
}

async function check(
  restic: Restic,
  args: readonly string[],
  options: RunOptions,
): Promise<Damage | undefined> {
  const failed = await catchFailure((readErrors) =>
    restic.run(["check", ...args], { ...options, readErrors, limitMs: LONG_MS }),
  );
  if (failed === undefined) return undefined;

  const damage = damageIn(failed.output);
  const hasEnded = /^Fatal: repository contains errors$/m.test(failed.output);
  const hasDamage = Object.values(damage).some((ids) => ids.length > 0);
  // A corrupt tree shows without reading the data, but its pack does not.
  const hasCorruptTree = !args.includes("--read-data") && hasBadBlob(failed.output);
  if (!hasEnded || !(hasDamage || hasCorruptTree)) throw failed.error;

  // The packs of a disk that was unmounted meanwhile are missing too.
  await restic.query(["cat", "config"], options.signal);
  return damage;
}

/** Tells whether a run has given up only on packs that the storage answers for, as missing or short. */
export async function arePacksDamaged(
  restic: Restic,
  errorOutput: string,
  signal: AbortSignal,
): Promise<boolean> {
  const abandoned = abandonedPacksIn(errorOutput);
  if (abandoned.length === 0) return false;

  const { lostPacks = [], truncatedPacks = [] } = (await checkStructure(restic, signal)) ?? {};
  const damaged = [...lostPacks, ...truncatedPacks];
  return abandoned.every((pack) => damaged.some((id) => isSameId(id, pack)));
}

/** Reads the file `name` of a snapshot, and tells whether damage keeps it from being read. */
export async function isStreamDamaged(
  restic: Restic,
  snapshot: string,
  name: string,
  signal: AbortSignal,
): Promise<boolean> {
  const args = ["dump", "--no-lock", "--quiet", snapshot, `/${name}`];
  const read = (output: Readable): Promise<void> => finished(output.resume());
  const failed = await catchFailure((readErrors) =>
    restic.run(args, { signal, read, readErrors, limitMs: LONG_MS, isUrgent: true }),
  );
  if (failed === undefined) return false;
  return hasBadBlob(failed.output) || (await arePacksDamaged(restic, failed.output, signal));
}

/** Tells whether the storage has any of these packs. */
export async function hasAnyPack(
  restic: Restic,
  packs: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  let isFound = false;
  async function read(output: Readable): Promise<void> {
    for await (const id of splitLines(output)) {
      isFound ||= packs.some((pack) => id.startsWith(pack));
    }
  }
  await restic.run(["list", "--no-lock", "packs"], { signal, read, limitMs: LONG_MS });
  return isFound;
}

/** Either ID may be abbreviated. */
function isSameId(a: string, b: string): boolean {
  return a.startsWith(b) || b.startsWith(a);
}
