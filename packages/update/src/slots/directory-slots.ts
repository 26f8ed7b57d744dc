// The state is a set of symbolic links, which launcher/launcher reads too:
//
//   a/, b/                    the slots: tree/ has the files, and release.json marks them as complete
//   current                   -> the slot that was last marked good
//   trial.ID.N.ALIVE.TOTAL    -> the slot on trial, with N start attempts left and its limits in seconds
//   failed.ID                 a trial that was rolled back; reason.ID says why
//
// Every change after `activate` renames the trial link. That is atomic and needs no free space, and
// if the launcher rolls back while the daemon commits, only one of them succeeds.

import { constants, existsSync } from "node:fs";
import * as fs from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { makeDirectories, replaceFile, syncPath } from "@flotilla/internal/node";
import { UpdateError } from "../errors.js";
import type { OpenRelease } from "../releases/release-file.js";
import { checkUsable, clearSlot, releaseIn } from "./slot-state.js";
import type { SlotRelease, SlotStatus, Slots, TrialLimits } from "./slots.js";
import { unpack } from "./unpack.js";

/** The ID of the release that {@link installLauncher} puts in the first slot. */
export const INSTALLED = "installed";

const START_ATTEMPTS = 3;
const PROGRAM = "bin/flotillad";

/** Options of {@link DirectorySlots}. */
export interface DirectorySlotsOptions {
  /** The directory that {@link installLauncher} has set up. */
  readonly directory: string;
  /** The slot of this process, `a` or `b`. The launcher passes it in FLOTILLAD_SLOT. */
  readonly slot: string;
  /** The launcher's process ID, from FLOTILLAD_LAUNCHER. */
  readonly launcherPid: number;
  /** Ends this process. The launcher then starts the chosen slot. */
  readonly exit: () => void;
}

/** Slots that each hold an unpacked .tar.gz with `bin/flotillad` below one top directory. */
export class DirectorySlots implements Slots {
  readonly kind: string = "directory";
  readonly #options: DirectorySlotsOptions;

  constructor(options: DirectorySlotsOptions) {
    this.#options = options;
  }

  async status(): Promise<SlotStatus> {
    const names = await fs.readdir(this.#path());
    const slot = await fs.readlink(this.#path("current"));
    const current = await releaseIn(this.#path(slot));
    if (current === undefined) {
      throw new UpdateError("io", `${this.#path(slot, "release.json")} is missing or damaged`);
    }
    const passive = await releaseIn(this.#path(otherSlot(slot)));
    const failed: Record<string, string> = {};
    for (const name of names.filter((one) => one.startsWith("failed."))) {
      const id = name.slice("failed.".length);
      const reason = await fs.readFile(this.#path(`reason.${id}`), "utf8").catch(() => "");
      failed[id] = reason.trim() || "the reason was not recorded";
    }
    return {
      current,
      ...(passive && { passive }),
      isTrial: names.some(isTrial),
      running: slot === this.#options.slot ? "current" : "passive",
      failed,
    };
  }

  async stage(
    { release, payload }: OpenRelease,
    { signal }: { readonly signal?: AbortSignal } = {},
  ): Promise<void> {
    checkUsable(await this.status(), release);
    const slot = this.#path(otherSlot(this.#options.slot));
    try {
      await clearSlot(slot);
      await makeDirectories(join(slot, "tree"));
      await unpack(payload, join(slot, "tree"), signal);
      await fs.access(join(slot, "tree", PROGRAM), constants.X_OK).catch(() => {
        throw new Error(`it has no ${PROGRAM} that can be executed`);
      });
      await describe(slot, release);
    } catch (cause) {
      // On a full disk, this returns the space to the daemon.
      await clearSlot(slot).catch(() => undefined);
      if (UpdateError.is(cause)) throw cause;
      const message = `cannot install release ${release.version}: ${messageOf(cause)}`;
      throw new UpdateError("io", message, { cause });
    }
  }

  async activate({ aliveMs, totalMs }: TrialLimits): Promise<void> {
    const status = await this.status();
    if (status.passive === undefined) throw new UpdateError("io", "the passive slot is empty");
    checkUsable(status, status.passive);
    const seconds = [aliveMs, totalMs].map((ms) => Math.ceil(ms / 1_000));
    const name = ["trial", status.passive.id, START_ATTEMPTS, ...seconds].join(".");
    await fs.symlink(otherSlot(this.#options.slot), this.#path(name));
    await syncPath(this.#path());
  }

  async apply(): Promise<void> {
    this.#options.exit();
  }

  keepAlive(): void {
    // SIGURG is ignored by default, so it cannot harm a process that has reused the ID.
    process.kill(this.#options.launcherPid, "SIGURG");
  }

  async markGood(): Promise<void> {
    const trial = await this.#trial();
    if ((await fs.readlink(this.#path(trial))) !== this.#options.slot) {
      throw new UpdateError("busy", "only the release on trial can mark itself good");
    }
    await fs.rename(this.#path(trial), this.#path("current"));
    await syncPath(this.#path());
  }

  async rollBack(reason: string): Promise<void> {
    const trial = await this.#trial();
    const [, id] = trial.split(".");
    await fs.writeFile(this.#path(`reason.${id}`), reason).catch(() => undefined);
    await fs.rename(this.#path(trial), this.#path(`failed.${id}`));
    await syncPath(this.#path());
  }

  async #trial(): Promise<string> {
    const name = (await fs.readdir(this.#path())).find(isTrial);
    if (name === undefined) throw new UpdateError("bad-release", "no release is on trial");
    return name;
  }

  #path(...names: string[]): string {
    return join(this.#options.directory, ...names);
  }
}

/**
 * Sets up directory slots, and returns the path of the launcher, a Perl script. The first slot links
 * to `tree`, which has `bin/flotillad`. If the slots exist, only the launcher is replaced, and a link
 * to an installation that is gone.
 */
export async function installLauncher(
  directory: string,
  installed: Omit<SlotRelease, "id"> & { readonly tree: string },
): Promise<string> {
  await makeDirectories(directory);
  const slot = join(directory, "a");
  if (!(await fs.readdir(directory)).includes("current")) {
    await clearSlot(slot);
    await fs.mkdir(slot);
    await fs.symlink(installed.tree, join(slot, "tree"));
    await describe(slot, { ...installed, id: INSTALLED });
    await fs.symlink("a", join(directory, "current"));
  } else if (await hasLostInstallation(slot)) {
    await fs.rm(join(slot, "tree"), { force: true });
    await fs.symlink(installed.tree, join(slot, "tree"));
  }
  const home = dirname(createRequire(import.meta.url).resolve("@flotilla/update/package.json"));
  const launcher = join(directory, "launcher");
  await replaceFile(launcher, await fs.readFile(join(home, "launcher/launcher"), "utf8"), {
    mode: 0o755,
  });
  return launcher;
}

async function hasLostInstallation(slot: string): Promise<boolean> {
  return (await releaseIn(slot))?.id === INSTALLED && !existsSync(join(slot, "tree", PROGRAM));
}

function describe(slot: string, { id, version, format }: SlotRelease): Promise<void> {
  return replaceFile(join(slot, "release.json"), JSON.stringify({ id, version, format }), {
    mode: 0o644,
  });
}

function isTrial(name: string): boolean {
  return name.startsWith("trial.");
}

function otherSlot(slot: string): string {
  return slot === "a" ? "b" : "a";
}
