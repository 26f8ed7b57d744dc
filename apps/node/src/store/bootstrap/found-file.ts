import { readFileSync } from "node:fs";
import { join } from "node:path";
import { replaceFile } from "@flotilla/internal/node";
import { BootstrapError } from "./errors.js";

/** The result of discovery at a member's first start, as flags. */
export type FoundFlags = Readonly<
  Partial<
    Record<"initial-cluster" | "initial-cluster-token" | "initial-advertise-peer-urls", string>
  >
>;

const FILE = "discovered.json";

/** Returns the saved discovery result, or null at the first start. */
export function readFound(directory: string): FoundFlags | null {
  const file = join(directory, FILE);
  try {
    return JSON.parse(readFileSync(file, "utf8")) as FoundFlags;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw new BootstrapError(`cannot read ${file}: ${(error as Error).message}`, { cause: error });
  }
}

/**
 * Saves the discovery result before the member starts. A restart must use the same result, even if
 * the discovery service is gone.
 */
export async function keepFound(directory: string, found: FoundFlags): Promise<void> {
  const text = `${JSON.stringify(found, null, 2)}\n`;
  await replaceFile(join(directory, FILE), text, { directoryMode: 0o700 });
}
