import { readFileSync } from "node:fs";
import { decodeText, messageOf } from "@flotilla/internal";
import { replaceFileSync } from "@flotilla/internal/node";
import * as v from "valibot";
import { NodeError } from "../errors.js";

/** Replaces a file atomically and durably. Only its owner can read it, unless `mode` says otherwise. */
export function writeDurably(path: string, text: string, mode = 0o600): void {
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    replaceFileSync(path, text, { mode, directoryMode: 0o700, temporary });
  } catch (cause) {
    throw new NodeError("failed", `cannot write ${path}: ${messageOf(cause)}`, { cause });
  }
}

/** Returns a file's text, or undefined if it does not exist. */
export function readIfPresent(path: string): string | undefined {
  return bytesIfPresent(path)?.toString("utf8");
}

function bytesIfPresent(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return undefined;
    throw new NodeError("failed", `cannot read ${path}: ${messageOf(cause)}`, {
      cause,
      ...(code === "EACCES" ? { hint: "run this as root, or give another --data-dir" } : {}),
    });
  }
}

/** Reads and validates a JSON file. Returns undefined if it does not exist. */
export function readJsonFile<T>(path: string, schema: v.GenericSchema<unknown, T>): T | undefined {
  const bytes = bytesIfPresent(path);
  if (bytes === undefined) return undefined;
  const text = decodeText(
    bytes,
    path,
    (message, hint) => new NodeError("bad-option", message, { hint }),
  );
  try {
    return v.parse(schema, JSON.parse(text));
  } catch (cause) {
    const field = v.isValiError(cause) ? v.getDotPath(cause.issues[0]) : null;
    const place = field === null ? path : `${path}: ${field}`;
    throw new NodeError("bad-option", `${place}: ${messageOf(cause)}`, {
      hint: "fix the file, or restore it from a copy",
      cause,
    });
  }
}

/** Writes a JSON file with {@link writeDurably}. */
export function writeJsonFile(path: string, value: unknown): void {
  writeDurably(path, `${JSON.stringify(value, null, 2)}\n`);
}
