import { messageOf } from "@flotilla/internal";
import { ImageError } from "../errors.js";

/** Returns the `code` of a system error, such as `ENOENT`. */
export function errorCode(error: unknown): string | undefined {
  const code = (error as { code?: unknown } | null | undefined)?.code;
  return typeof code === "string" ? code : undefined;
}

/** A `catch` handler that turns a missing file into undefined. */
export function ignoreMissing(error: unknown): undefined {
  if (errorCode(error) !== "ENOENT") throw error;
  return undefined;
}

/** The error for a full disk. */
export function noSpace(detail: string, cause?: unknown): ImageError {
  return new ImageError("no-space", `no space left on the disk (${detail})`, {
    cause,
    hint: "prune unused images or free disk space, then try again",
  });
}

/** Converts any failure to an ImageError. `context` goes before the message. */
export function toImageError(error: unknown, context?: string): ImageError {
  const failure = classify(error);
  if (context === undefined) return failure;
  const { code, message, hint } = failure;
  return new ImageError(code, `${context}: ${message}`, { hint, cause: failure.cause });
}

function classify(error: unknown): ImageError {
  if (ImageError.is(error)) return error;
  const code = errorCode(error);
  if (code === "ENOSPC" || code === "EDQUOT") return noSpace(code, error);
  return new ImageError("io", messageOf(error), { cause: error, hint: permissionHint(code) });
}

function permissionHint(code: string | undefined): string | undefined {
  if (process.geteuid?.() === 0) return undefined;
  if (code === "EACCES") return "check the permissions of the file and of its directories";
  if (code !== "EPERM") return undefined;
  return "check the permissions; unpacking layers requires root, so pull without it (unpack: false)";
}
