import { readFileSync } from "node:fs";

/**
 * Returns a file of the kernel, or an empty text if it cannot be read. The kernel generates these files
 * from memory, so a synchronous read is the cheapest.
 */
export function readProc(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}

/** Tells whether this machine's kernel has AppArmor enabled. */
export function hasAppArmor(): boolean {
  return readProc("/sys/module/apparmor/parameters/enabled").startsWith("Y");
}
