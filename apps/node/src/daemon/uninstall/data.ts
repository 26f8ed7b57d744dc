import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { rm, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { messageOf } from "@flotilla/internal";
import { NodeError } from "../../errors.js";

const POOL = "volumes/.pool";

function mountPoints(): string[] {
  const unescaped = (text: string): string =>
    text.replaceAll(/\\(\d{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));
  const lines = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  return lines.map((line) => unescaped(line.split(" ")[4] ?? ""));
}

/** Unmounts the btrfs pool of a data directory, given by its real path. Returns false if it has none. */
export async function unmountPool(dataDirectory: string): Promise<boolean> {
  const pool = join(dataDirectory, POOL);
  if (!mountPoints().includes(pool)) return false;
  try {
    await promisify(execFile)("umount", [pool]);
    return true;
  } catch (cause) {
    const reason = (cause as { stderr?: string }).stderr?.trim() || messageOf(cause);
    throw new NodeError("failed", `cannot unmount the volume pool: ${reason}`, {
      hint: `stop the programs that use ${pool}, and repeat this command`,
      cause,
    });
  }
}

/** Throws if deleting a data directory would lose data without `force`, or reach another file system. */
export function checkDeletable(dataDirectory: string, force: boolean): void {
  const mounted = mountPoints().find(
    (path) => path.startsWith(`${dataDirectory}/`) && path !== join(dataDirectory, POOL),
  );
  if (mounted !== undefined) {
    throw new NodeError("failed", `cannot delete ${dataDirectory}: ${mounted} is a mount point`, {
      hint: "unmount it, or leave out --delete-data",
    });
  }
  const entries = (folder: string): string[] =>
    existsSync(join(dataDirectory, folder)) ? readdirSync(join(dataDirectory, folder)) : [];
  const volumes = entries("volumes").filter((name) => !name.startsWith("."));
  const atRisk = [
    ...volumes.map((name) => `the volume ${name}`),
    ...(entries("volumes").includes(".pool") ? ["all volume snapshots"] : []),
    ...(entries("store").length > 0 ? ["a copy of the cluster's store and its keys"] : []),
  ];
  if (force || atRisk.length === 0) return;
  throw new NodeError("failed", `--delete-data would destroy ${atRisk.join(", ")}`, {
    hint: "move the data or back it up, and add --force",
  });
}

/** Deletes a data directory. Paths that volumes only link to stay. */
export async function deleteData(dataDirectory: string): Promise<void> {
  // The service cannot start without setup.json, and a repeated command recognizes machine-id.
  const names = ["setup.json", ...readdirSync(dataDirectory).filter((n) => n !== "machine-id")];
  for (const name of [...names, "machine-id"]) {
    await rm(join(dataDirectory, name), { recursive: true, force: true });
  }
  if (!mountPoints().includes(dataDirectory)) await rmdir(dataDirectory);
}
