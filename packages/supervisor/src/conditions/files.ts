import { readFileSync } from "node:fs";

/** Reads a file. Returns an empty string if it is unreadable. */
export function text(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
