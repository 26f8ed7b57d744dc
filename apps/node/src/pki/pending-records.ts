import { rmSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { Enrollment } from "./enrollment.js";
import { readJsonFile, writeJsonFile } from "./files.js";

/** Store values by key. */
export type PendingRecords = Readonly<Record<string, string>>;

const Schema = v.record(v.string(), v.string());

/** Returns the records that `flotillad init` or a restore left for the daemon to write at its start. */
export function readPendingRecords(enrollment: Enrollment): PendingRecords {
  return readJsonFile(pathOf(enrollment), Schema) ?? {};
}

/** Leaves records for the daemon. The caller holds the data directory's lock. */
export function addPendingRecords(enrollment: Enrollment, records: PendingRecords): void {
  writeJsonFile(pathOf(enrollment), { ...readPendingRecords(enrollment), ...records });
}

/** Deletes the pending records. */
export function clearPendingRecords(enrollment: Enrollment): void {
  rmSync(pathOf(enrollment), { force: true });
}

function pathOf({ directory }: Enrollment): string {
  return join(directory, "pending.json");
}
