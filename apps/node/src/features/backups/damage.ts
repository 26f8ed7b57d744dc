// Damage that a verification has found, and what backups do until one passes again.
import { shellWord } from "@flotilla/internal";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { checkStructure, hasAnyPack } from "./restic/check.js";
import type { Damage } from "./restic/damage-messages.js";
import { ResticError } from "./restic/errors.js";
import { snapshotsWithLosses } from "./restic/find.js";
import type { Restic } from "./restic/restic.js";
import type { Result } from "./schedule.js";

/** The key of the result of verifying the repository. */
export const VERIFY = "verify";

/** The error of each part of a backup that is partial because of damage. */
export const DAMAGED = "the repository is damaged, so new backups may refer to unreadable data";

/** The damage in the record of the last verification that has run to its end. */
export type KnownDamage = NonNullable<Result["damage"]>;

/** How a backup deals with known damage. */
export interface DamageResponse {
  /** The index still has damaged blobs, which restic uses again instead of saving their files. */
  readonly isPartial: boolean;
  /** The keys of the items whose files must all be read, so that the blobs lost by a repair return. */
  readonly rereads: readonly string[];
}

/** Packs or snapshots that a record and a hint name. */
const NAMED_MAX = 50;
/** The first restic with `repair packs`, which keeps the good blobs of a pack. */
const REPAIRS_PACKS = 17;
const NEWER_RESTIC =
  "get restic 0.17 or later from https://restic.net for the next steps, because older versions repair by dropping good data too";
const ID_DIGITS = 64;

/** Returns the damage that the repository is known to have. Only a verification that passes clears it. */
export function knownDamage(view: ClusterView): KnownDamage | undefined {
  return view.records.backupResult.get(VERIFY)?.value.damage;
}

/** Tells whether the last verification has found damage, or its result cannot be read. */
export function mayBeDamaged(view: ClusterView): boolean {
  return knownDamage(view) !== undefined || view.isUnreadable("backupResult", VERIFY);
}

/** Returns the record of the damage that a check has found. */
export async function recordOfDamage(
  restic: Restic,
  repository: string,
  damage: Damage,
  { signal, startedAt }: { readonly signal: AbortSignal; readonly startedAt: number },
): Promise<KnownDamage> {
  const packs = [...damage.corruptPacks, ...damage.truncatedPacks];
  const command = `restic -r ${shellWord(repository)}`;
  const hasBadPacks = packs.length + damage.lostPacks.length > 0;
  const repair = hasBadPacks
    ? repairSteps(command, packs)
    : lossSteps(command, await snapshotsWithLosses(restic, damage, signal));
  const steps = restic.version >= REPAIRS_PACKS ? repair : [NEWER_RESTIC, ...repair];
  return {
    foundAt: startedAt,
    packs: packs.slice(0, NAMED_MAX),
    packCount: packs.length,
    steps: steps.join("; "),
  };
}

/** Returns the steps that take damaged blobs out of use, and save their files again. */
function repairSteps(restic: string, packs: readonly string[]): string[] {
  // The oldest versions print only the beginning of an ID, which `repair packs` refuses.
  const canNameAll = packs.length <= NAMED_MAX && packs.every((id) => id.length === ID_DIGITS);
  const steps: string[] = [];
  if (!canNameAll) {
    steps.push(`run ${restic} check --read-data, and the command repair packs that it prints`);
  } else if (packs.length > 0) {
    steps.push(`run ${restic} repair packs ${packs.join(" ")}`);
  }
  steps.push(`run ${restic} repair index`);
  // The record does not have all packs, so only another verification shows that they are gone.
  if (packs.length > NAMED_MAX) steps.push("run flotilla backup verify");
  return [...steps, "run flotilla backup run", "run flotilla backup verify"];
}

/** Returns the steps for snapshots that lack blobs. A backup brings back those of unchanged files. */
function lossSteps(restic: string, snapshots: readonly string[]): string[] {
  const named = snapshots.slice(0, NAMED_MAX).join(" ");
  return [
    "run flotilla backup run",
    "run flotilla backup verify",
    "if that names the same snapshots, the next step cuts the lost data out of their files, so first restore what you need of them, with --skip-damaged",
    `run ${restic} repair snapshots --forget ${named}`,
    "run flotilla backup verify",
  ];
}

/** Finds out how a backup of these items has to deal with the known damage. */
export async function respondToDamage(
  view: ClusterView,
  restic: Restic,
  keys: readonly string[],
  signal: AbortSignal,
): Promise<DamageResponse> {
  const damage = knownDamage(view);
  if (damage === undefined) return { isPartial: false, rereads: [] };
  const canHeal = await isRepaired(restic, damage, signal).catch((error: unknown) => {
    // A partial backup is better than none.
    if (error instanceof ResticError) return false;
    throw error;
  });
  if (!canHeal) return { isPartial: true, rereads: [] };

  const savedAt = (key: string): number => view.records.backupResult.get(key)?.value.last?.at ?? 0;
  return { isPartial: false, rereads: keys.filter((key) => savedAt(key) <= damage.foundAt) };
}

/** Tells whether the index no longer offers any damaged blob to a new snapshot. */
async function isRepaired(
  restic: Restic,
  { packs, packCount }: KnownDamage,
  signal: AbortSignal,
): Promise<boolean> {
  if (packCount > packs.length || (await hasAnyPack(restic, packs, signal))) return false;
  const { lostPacks = [], truncatedPacks = [] } = (await checkStructure(restic, signal)) ?? {};
  return lostPacks.length + truncatedPacks.length === 0;
}
