// The state is on the boot partition, which launcher/trial-watchdog changes too:
//
//   loader/entries/         at most one entry for each slot; see boot-entries.ts
//   flotilla/a, flotilla/b  a slot's kernel; release.json marks the slot as complete
//   flotilla/failed/ID      the reason why a release was rolled back
//
// A trial ends when its entry is renamed to a good one or deleted. If the watchdog rolls back while
// the daemon commits, only one of them succeeds.

import { existsSync, writeFileSync } from "node:fs";
import * as fs from "node:fs/promises";
import { dirname, join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { makeDirectories, replaceFile, syncPath } from "@flotilla/internal/node";
import { UpdateError } from "../errors.js";
import type { OpenRelease } from "../releases/release-file.js";
import { checkUsable, clearSlot, releaseIn } from "../slots/slot-state.js";
import type { SlotRelease, SlotStatus, Slots, TrialLimits } from "../slots/slots.js";
import { unpack } from "../slots/unpack.js";
import {
  type BootEntry,
  entryPath,
  entryText,
  readEntries,
  type SlotName,
} from "./boot-entries.js";
import {
  checkPayload,
  optionsIn,
  slotDirectory,
  writeBootFiles,
  writeSystem,
} from "./slot-files.js";

/** One power failure during a trial does not condemn a release. */
const BOOT_ATTEMPTS = 2;
/** The time that a boot gets in addition to a trial's limits. */
const BOOT_SECONDS = 120;

/** Options of {@link OsSlots}. */
export interface OsSlotsOptions {
  /** The mount point of the EFI system partition. */
  readonly boot: string;
  /** The block device of each slot's system. */
  readonly partitions: Readonly<Record<SlotName, string>>;
  /** The slot that was booted, from `flotilla.slot=` on the kernel's command line. */
  readonly slot: SlotName;
  /** A directory that is empty after each boot. The trial watchdog reads it too. */
  readonly runtime: string;
  /** A directory for unpacking a release. It is created and deleted as needed. */
  readonly scratch: string;
  /** Drains the machine and reboots it. */
  readonly reboot: () => Promise<void>;
}

/**
 * Slots that each hold a kernel and a read-only system, and that systemd-boot chooses between. A
 * payload is a .tar.gz with `linux`, `initrd`, `options` and `system` below one top directory.
 */
export class OsSlots implements Slots {
  readonly kind: string = "os";
  readonly #options: OsSlotsOptions;
  readonly #other: SlotName;

  constructor(options: OsSlotsOptions) {
    this.#options = options;
    this.#other = options.slot === "a" ? "b" : "a";
  }

  /** It also records the failure of a trial from which the boot loader has fallen back. */
  async status(): Promise<SlotStatus> {
    const { boot, slot } = this.#options;
    const entries = await readEntries(boot);
    // A good slot is current also if an operator has chosen it in the boot menu.
    const isGood = entries.some((entry) => entry.slot === slot && !entry.isCounted);
    const [currentSlot, passiveSlot] = isGood ? [slot, this.#other] : [this.#other, slot];
    const current = await releaseIn(slotDirectory(boot, currentSlot));
    if (current === undefined) {
      const path = join(slotDirectory(boot, currentSlot), "release.json");
      throw new UpdateError("io", `${path} is missing or damaged`);
    }
    const passive = await releaseIn(slotDirectory(boot, passiveSlot));
    const failed = await this.#failures();
    delete failed[current.id];

    const trial = entries.find(({ isCounted }) => isCounted);
    let isTrial = false;
    if (trial !== undefined && passive !== undefined) {
      const isPendingOrRunning = trial.slot === slot || existsSync(this.#runtime("activated"));
      isTrial = isPendingOrRunning && !(passive.id in failed);
      if (!isTrial) {
        const reason = failed[passive.id] ?? fallbackReason(trial);
        failed[passive.id] = reason;
        // If this fails, the next call gets the same result and tries again.
        await this.#fail(trial, passive, reason).catch(() => undefined);
      }
    }
    const running = isGood ? "current" : "passive";
    return { current, ...(passive && { passive }), isTrial, running, failed };
  }

  async stage(
    { release, payload }: OpenRelease,
    { signal }: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    checkUsable(await this.status(), release);
    const { boot, partitions, scratch } = this.#options;
    const directory = slotDirectory(boot, this.#other);
    try {
      await fs.rm(scratch, { recursive: true, force: true });
      await makeDirectories(scratch);
      await unpack(payload, scratch, signal);
      await checkPayload(scratch, partitions[this.#other]);
      // The boot loader must not find a slot that is partly written.
      await this.#removePassiveEntries();
      await clearSlot(directory);
      await writeSystem(scratch, partitions[this.#other], signal);
      await writeBootFiles(scratch, directory, release);
    } catch (cause) {
      if (UpdateError.is(cause)) throw cause;
      const message = `cannot install release ${release.version}: ${messageOf(cause)}`;
      throw new UpdateError("io", message, { cause });
    } finally {
      await fs.rm(scratch, { recursive: true, force: true });
    }
  }

  async activate({ aliveMs, totalMs }: TrialLimits): Promise<void> {
    const status = await this.status();
    if (status.passive === undefined) throw new UpdateError("io", "the passive slot is empty");
    checkUsable(status, status.passive);
    const { boot, runtime } = this.#options;
    const { id, version } = status.passive;
    const generations = (await readEntries(boot)).map(({ generation }) => generation);
    const entry = { generation: Math.max(...generations) + 1, slot: this.#other, version };
    const limits = [aliveMs, totalMs].map((ms) => Math.ceil(ms / 1_000));
    const options = [
      `flotilla.trial=${[id, BOOT_SECONDS, ...limits].join()}`,
      // The kernel resets the machine if it hangs before systemd takes over this watchdog.
      `softdog.soft_active_on_boot=1 softdog.soft_margin=${BOOT_SECONDS}`,
      ...(await optionsIn(slotDirectory(boot, entry.slot))),
    ];
    await makeDirectories(runtime);
    await fs.writeFile(this.#runtime("activated"), "");
    await this.#removePassiveEntries();
    await replaceFile(entryPath(boot, entry, BOOT_ATTEMPTS), entryText({ ...entry, options }), {
      mode: 0o644,
    });
  }

  apply(): Promise<void> {
    return this.#options.reboot();
  }

  keepAlive(): void {
    try {
      writeFileSync(this.#runtime("alive"), "");
    } catch {
      // The watchdog creates the directory. If it is not running, nothing waits for this file.
    }
  }

  async markGood(): Promise<void> {
    const { boot, slot } = this.#options;
    const { trial, release } = await this.#trial();
    if (trial.slot !== slot) {
      throw new UpdateError("busy", "only the release on trial can mark itself good");
    }
    const path = entryPath(boot, trial);
    await fs.rename(trial.path, path);
    await syncPath(dirname(path));
    // Later boots have no time limit: a file system check may take long.
    const options = await optionsIn(slotDirectory(boot, slot));
    await replaceFile(path, entryText({ ...trial, version: release.version, options }), {
      mode: 0o644,
    });
  }

  async rollBack(reason: string): Promise<void> {
    const { trial, release } = await this.#trial();
    await this.#fail(trial, release, reason);
  }

  async #trial(): Promise<{ readonly trial: BootEntry; readonly release: SlotRelease }> {
    const { isTrial, passive: release } = await this.status();
    const trial = (await readEntries(this.#options.boot)).find(({ isCounted }) => isCounted);
    if (isTrial && trial !== undefined && release !== undefined) return { trial, release };
    throw new UpdateError("bad-release", "no release is on trial");
  }

  async #fail(trial: BootEntry, { id }: SlotRelease, reason: string): Promise<void> {
    await replaceFile(join(this.#options.boot, "flotilla/failed", id), reason, { mode: 0o644 });
    await removeEntry(trial);
  }

  async #failures(): Promise<Record<string, string>> {
    const directory = join(this.#options.boot, "flotilla/failed");
    const failed: Record<string, string> = {};
    for (const id of (await fs.readdir(directory)).filter((name) => /^\w+$/.test(name))) {
      const reason = await fs.readFile(join(directory, id), "utf8").catch(() => "");
      failed[id] = reason.trim() || "the reason was not recorded";
    }
    return failed;
  }

  async #removePassiveEntries(): Promise<void> {
    for (const entry of await readEntries(this.#options.boot)) {
      if (entry.slot === this.#other) await removeEntry(entry);
    }
  }

  #runtime(name: string): string {
    return join(this.#options.runtime, name);
  }
}

async function removeEntry({ path }: BootEntry): Promise<void> {
  await fs.unlink(path);
  await syncPath(dirname(path));
}

function fallbackReason({ attemptsMade }: BootEntry): string {
  if (attemptsMade < BOOT_ATTEMPTS) return "the boot loader chose the previous release";
  return `it crashed or hung in each of its ${attemptsMade} boot attempts`;
}
