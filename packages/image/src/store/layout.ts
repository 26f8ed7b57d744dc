import { chmod } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories, syncPath } from "@flotilla/internal/node";

/** The directories of a store. Nothing outside `temporary` and `ingest` is ever incomplete. */
export interface Layout {
  readonly root: string;
  /** `ALGORITHM/HEX`: layers, configurations, manifests and indexes. */
  readonly blobs: string;
  /** Partial downloads, by digest. */
  readonly ingest: string;
  /** Unpacked layers, by chain ID. */
  readonly snapshots: string;
  /** The root of images without layers. */
  readonly emptyRoot: string;
  /** One directory for each kind of record. */
  readonly records: string;
  /** Work in progress and garbage. It is emptied when the store opens. */
  readonly temporary: string;
}

/** The digest algorithms that have a directory in `blobs`. */
export const ALGORITHMS: readonly string[] = ["sha256", "sha512"];

/** Creates a directory that only its owner can enter, and makes its name durable. */
export async function createPrivateDirectory(path: string): Promise<void> {
  const created = await makeDirectories(path, 0o700);
  await chmod(path, 0o700);
  if (created !== undefined) await syncPath(dirname(path));
}

/** Creates the directories of a store. They are private, because layers hold setuid programs. */
export async function createLayout(root: string): Promise<Layout> {
  const blobs = join(root, "blobs");
  const ingest = join(root, "ingest");
  const snapshots = join(root, "snapshots");
  const records = join(root, "records");
  const temporary = join(root, "tmp");
  const emptyRoot = join(snapshots, "empty");
  const algorithms = ALGORITHMS.map((algorithm) => join(blobs, algorithm));
  for (const path of [blobs, ...algorithms, ingest, snapshots, records, temporary]) {
    await createPrivateDirectory(path);
  }
  await makeDirectories(emptyRoot);
  await chmod(emptyRoot, 0o755);
  await syncPath(dirname(root));
  return { root, blobs, ingest, snapshots, emptyRoot, records, temporary };
}
