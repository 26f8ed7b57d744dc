// Boot entries as the Boot Loader Specification defines them. systemd-boot starts the entry with the
// highest `version` that has attempts left, and counts an attempt by renaming the entry's file:
//
//   loader/entries/flotilla-7-a.conf       a good entry for slot a
//   loader/entries/flotilla-8-b+1-1.conf   an entry on trial, with one attempt left and one made
//
// The `version` is a generation that grows with each update, so a downgrade boots like an upgrade.
import { readdir } from "node:fs/promises";
import { join } from "node:path";

/** The name of a slot. */
export type SlotName = "a" | "b";

/** A boot entry, as its file name describes it. */
export interface BootEntry {
  readonly path: string;
  readonly generation: number;
  readonly slot: SlotName;
  /** Whether the boot loader counts its attempts. Otherwise it is good. */
  readonly isCounted: boolean;
  readonly attemptsMade: number;
}

/** The content of a boot entry. */
export interface BootEntryContent {
  readonly generation: number;
  readonly slot: SlotName;
  /** The release's version, for the boot menu. */
  readonly version: string;
  /** Parts of the kernel's command line. */
  readonly options: readonly string[];
}

const ENTRIES = "loader/entries";
const NAME = /^flotilla-(\d+)-([ab])(\+\d+(?:-(\d+))?)?\.conf$/;

/** Lists Flotilla's entries on a boot partition. */
export async function readEntries(boot: string): Promise<BootEntry[]> {
  return (await readdir(join(boot, ENTRIES))).flatMap((name) => {
    const [, generation, slot, counter, made = 0] = NAME.exec(name) ?? [];
    if (slot !== "a" && slot !== "b") return [];
    return {
      path: join(boot, ENTRIES, name),
      generation: Number(generation),
      slot,
      isCounted: counter !== undefined,
      attemptsMade: Number(made),
    };
  });
}

/** Returns the path of a good entry, or with `attempts` that of a counted one. */
export function entryPath(
  boot: string,
  { generation, slot }: Pick<BootEntry, "generation" | "slot">,
  attempts?: number,
): string {
  const counter = attempts === undefined ? "" : `+${attempts}`;
  return join(boot, ENTRIES, `flotilla-${generation}-${slot}${counter}.conf`);
}

export function entryText({ generation, slot, version, options }: BootEntryContent): string {
  return `title Flotilla ${version} (slot ${slot})
sort-key flotilla
version ${generation}
linux /flotilla/${slot}/linux
initrd /flotilla/${slot}/initrd
options ${[`flotilla.slot=${slot}`, ...options].join(" ")}
`;
}
