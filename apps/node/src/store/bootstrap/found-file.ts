import { mkdirSync, readFileSync, renameSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { BootstrapError } from "./errors.js";

/** What a member found at its first start, as flags. */
export type FoundFlags = Readonly<
  Partial<
    Record<"initial-cluster" | "initial-cluster-token" | "initial-advertise-peer-urls", string>
  >
>;

const FILE = "discovered.json";

/** What was found before; null at the first start. */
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
 * Keeps what was found, before the member begins with it: a restart must begin with the same, whatever
 * has become of the discovery service.
 */
export async function keepFound(directory: string, found: FoundFlags): Promise<void> {
  const file = join(directory, FILE);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  const handle = await open(`${file}.tmp`, "w", 0o600);
  try {
    await handle.writeFile(`${JSON.stringify(found, null, 2)}\n`);
    await handle.sync();
  } finally {
    await handle.close();
  }
  // The member's own first file syncs the folder, and there is nothing to begin again without it.
  renameSync(`${file}.tmp`, file);
}
