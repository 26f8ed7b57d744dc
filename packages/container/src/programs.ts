import { accessSync, constants, statSync } from "node:fs";
import { isAbsolute, join } from "node:path";

const SYSTEM_PATH = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"];

/** Finds an executable in the system directories, then in the absolute entries of PATH. */
export function findProgram(name: string): string | undefined {
  const path = (process.env["PATH"] ?? "").split(":").filter((entry) => isAbsolute(entry));
  return [...SYSTEM_PATH, ...path].map((directory) => join(directory, name)).find(isExecutable);
}

/** The Perl interpreter. If there is none, the usual path, so that errors can name it. */
export function defaultPerl(): string {
  return findProgram("perl") ?? "/usr/bin/perl";
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
