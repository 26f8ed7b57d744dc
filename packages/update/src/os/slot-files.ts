// A slot is a system partition and the directory flotilla/SLOT on the boot partition.

import { execFile } from "node:child_process";
import * as fs from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { messageOf } from "@flotilla/internal";
import { makeDirectories, replaceFile, syncPath } from "@flotilla/internal/node";
import type { SlotRelease } from "../slots/slots.js";
import { entryPath, entryText, type SlotName } from "./boot-entries.js";

/** The files of a payload that go to the boot partition. `options` is the kernel's command line. */
const BOOT_FILES = ["linux", "initrd", "options"];

export function slotDirectory(boot: string, slot: SlotName): string {
  return join(boot, "flotilla", slot);
}

/** Throws unless an unpacked payload is complete and fits into the partition. */
export async function checkPayload(payload: string, partition: string): Promise<void> {
  for (const name of [...BOOT_FILES, "system"]) {
    const stats = await fs.lstat(join(payload, name)).catch(() => undefined);
    if (!stats?.isFile() || stats.size === 0) throw new Error(`it has no file ${name}`);
  }
  // The boot loader returns to the firmware if it cannot load a kernel, and no fallback follows.
  if ((await bytesAt(join(payload, "linux"), 0, 2)).toString() !== "MZ") {
    throw new Error("its kernel is not an EFI program");
  }
  const { size } = await fs.stat(join(payload, "system"));
  if ((await bytesAt(partition, size - 1, 1)).length === 0) {
    throw new Error(`its system has ${size} bytes, and does not fit into ${partition}`);
  }
}

/** Writes a payload's system to a partition, and reads it back. */
export async function writeSystem(
  payload: string,
  partition: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  const system = join(payload, "system");
  const { size } = await fs.stat(system);
  const flags = ["bs=4M", "conv=fsync,notrunc,nocreat", "status=none"];
  await run("dd", [`if=${system}`, `of=${partition}`, ...flags], signal);
  await run("cmp", [`--bytes=${size}`, system, partition], signal);
}

/** Copies a payload's kernel to the boot partition. `release.json` then marks the slot as complete. */
export async function writeBootFiles(
  payload: string,
  directory: string,
  { id, version, format }: SlotRelease,
): Promise<void> {
  await makeDirectories(directory);
  for (const name of BOOT_FILES) {
    await fs.writeFile(join(directory, name), await fs.readFile(join(payload, name)));
    await syncPath(join(directory, name));
  }
  await replaceFile(join(directory, "release.json"), JSON.stringify({ id, version, format }), {
    mode: 0o644,
  });
}

/** Returns the kernel options that a slot's release asks for. */
export async function optionsIn(directory: string): Promise<string[]> {
  return (await fs.readFile(join(directory, "options"), "utf8")).trim().split(/\s+/);
}

/**
 * Fills the directory that becomes a new image's boot partition, with an unpacked payload as the good
 * release in slot a. The caller writes the payload's `system` to that slot's partition.
 */
export async function installFirstSlot(
  boot: string,
  payload: string,
  release: SlotRelease,
): Promise<void> {
  const entry = { generation: 1, slot: "a", version: release.version } as const;
  await writeBootFiles(payload, slotDirectory(boot, entry.slot), release);
  for (const directory of ["loader/entries", "flotilla/failed"]) {
    await makeDirectories(join(boot, directory));
  }
  const options = await optionsIn(payload);
  await replaceFile(entryPath(boot, entry), entryText({ ...entry, options }), { mode: 0o644 });
}

async function bytesAt(path: string, position: number, length: number): Promise<Buffer> {
  const file = await fs.open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}

async function run(program: string, args: string[], signal?: AbortSignal): Promise<void> {
  await promisify(execFile)(program, args, { signal }).catch((cause) => {
    const output = `${cause.stderr ?? ""}${cause.stdout ?? ""}`.trim();
    throw new Error(output || messageOf(cause), { cause });
  });
}
