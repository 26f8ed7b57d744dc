/**
 * Records the local path that a volume stands for, its mounts, and the local files as a command has last seen
 * them. Each record is a config file, which the cluster keeps for as long as the volume.
 */
import { gunzipSync, gzipSync } from "node:zlib";
import { type Client, ClientError, type VolumeInfo } from "@flotilla/client";
import type { VolumeOrigin } from "@flotilla/compose/internal";
import { concurrently } from "@flotilla/internal";
import { copyRecordOf, projectOfBindVolume } from "@flotilla/internal/compose";
import type { StoredFiles } from "../project/stored-files.js";
import { hasData } from "./groups.js";
import type { Signature } from "./local-listing.js";

const RECORD_BYTES_MAX = 16 * 1024 * 1024;

/** The record of one volume. */
export interface CopyRecord extends VolumeOrigin {
  /** The absolute path on the computer that has written it. */
  readonly source: string;
  /** By path in the volume. */
  readonly files: readonly (readonly [name: string, signature: Signature])[];
}

/** Reads the records of an application's volumes, by volume. Releases up to 0.7.0 wrote none. */
export async function readCopyRecords(
  api: Client,
  application: string,
  volumes: readonly VolumeInfo[],
  stored: StoredFiles,
): Promise<Map<string, CopyRecord>> {
  const names = [...new Set(volumes.filter(hasData).map(({ name }) => name))].filter(
    (name) => projectOfBindVolume(name) === application && stored.has("config", copyRecordOf(name)),
  );
  const records = new Map<string, CopyRecord>();
  await concurrently(names, async (volume) => {
    const record = await readCopyRecord(api, volume);
    if (record) records.set(volume, record);
  });
  return records;
}

/** Reads the record of one volume, if it has one. */
export async function readCopyRecord(api: Client, volume: string): Promise<CopyRecord | undefined> {
  const value = await api.secrets.readConfig(copyRecordOf(volume)).catch((error: unknown) => {
    if (!ClientError.is(error) || error.status !== 404) throw error;
    return undefined;
  });
  return value && decode(value);
}

/** Stores the record of a volume that exists. */
export async function writeCopyRecord(
  api: Client,
  volume: string,
  record: CopyRecord,
): Promise<void> {
  await api.secrets.set("config", copyRecordOf(volume), gzipSync(JSON.stringify(record)));
}

/** A damaged record counts as none, and is replaced. */
function decode(value: Uint8Array): CopyRecord | undefined {
  try {
    const text = gunzipSync(value, { maxOutputLength: RECORD_BYTES_MAX }).toString();
    const record: CopyRecord = JSON.parse(text);
    const isValid =
      typeof record.shown === "string" &&
      Array.isArray(record.mounts) &&
      Array.isArray(record.files);
    return isValid ? record : undefined;
  } catch {
    return undefined;
  }
}
