import { closeSync, openSync, readSync } from "node:fs";
import { decodeText, UNIT_FILE_BYTES_MAX } from "@flotilla/internal";
import type { UnitFileSystem } from "@flotilla/units";
import { nodeFileSystem } from "@flotilla/units/node";
import { DeployError } from "../errors.js";

const CHUNK_BYTES = 64 * 1024;

/**
 * Reads a unit file, which may be a pipe, and stops as soon as it exceeds the limit.
 *
 * @throws DeployError `too-large` beyond the limit, or the error of the file system
 */
export function readUnitBytes(path: string): Buffer {
  const chunks: Buffer[] = [];
  const descriptor = openSync(path, "r");
  try {
    for (let size = 0; ;) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const count = readSync(descriptor, chunk);
      if (count === 0) return Buffer.concat(chunks);
      size += count;
      checkUnitSize(path, size);
      chunks.push(chunk.subarray(0, count));
    }
  } finally {
    closeSync(descriptor);
  }
}

/** @throws DeployError `too-large` if a unit file of this size is beyond the limit */
export function checkUnitSize(name: string, bytes: number): void {
  if (bytes <= UNIT_FILE_BYTES_MAX) return;
  const limit = `${UNIT_FILE_BYTES_MAX / 2 ** 20} MiB`;
  throw new DeployError(
    "too-large",
    `${name} is larger than the limit of ${limit} for a unit file`,
    {
      hint: "keep scripts and data in files of their own",
    },
  );
}

/** The disk for a `UnitStore`, with the limit for the drop-ins and dependencies that it loads. */
export function limitedFileSystem(options: { readonly root?: string } = {}): UnitFileSystem {
  return nodeFileSystem({ ...options, beforeRead: checkUnitSize });
}

/** As {@link readUnitBytes}, decoded and without a byte order mark. */
export function readUnmarkedText(path: string): string {
  return decode(readUnitBytes(path), path);
}

/** As {@link readUnmarkedText}, but keeps a byte order mark, which is part of a unit's hash. */
export function readUnitText(path: string): string {
  const bytes = readUnitBytes(path);
  decode(bytes, path);
  return bytes.toString();
}

function decode(bytes: Uint8Array, path: string): string {
  return decodeText(bytes, path, (message, hint) => new DeployError("bad-unit", message, { hint }));
}
