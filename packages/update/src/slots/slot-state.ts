// Both kinds of slots mark a slot as complete with the file release.json in its directory.

import { readFile, rm, unlink } from "node:fs/promises";
import { join } from "node:path";
import { syncPath } from "@flotilla/internal/node";
import { UpdateError } from "../errors.js";
import type { SlotRelease, SlotStatus } from "./slots.js";

/** Returns the release in a slot, unless the slot is incomplete. */
export async function releaseIn(slot: string): Promise<SlotRelease | undefined> {
  try {
    return JSON.parse(await readFile(join(slot, "release.json"), "utf8"));
  } catch {
    return undefined;
  }
}

/** Throws during a trial, and for a release that was rolled back. */
export function checkUsable(status: SlotStatus, { id, version }: SlotRelease): void {
  if (status.isTrial || status.running !== "current") {
    throw new UpdateError("busy", "another release is on trial");
  }
  const reason = status.failed[id];
  if (reason === undefined) return;
  throw new UpdateError("bad-release", `release ${version} was rolled back: ${reason}`);
}

/** Empties a slot. It stops counting as complete before any other file is removed. */
export async function clearSlot(slot: string): Promise<void> {
  const wasComplete = await unlink(join(slot, "release.json")).then(
    () => true,
    (error: NodeJS.ErrnoException) => (error.code === "ENOENT" ? false : Promise.reject(error)),
  );
  if (wasComplete) await syncPath(slot);
  await rm(slot, { recursive: true, force: true });
}
