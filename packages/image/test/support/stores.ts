import { existsSync, mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect } from "vitest";
import {
  ImageError,
  type ImageStore,
  type ImageStoreOptions,
  openImageStore,
} from "../../src/index.js";
import { digestOf } from "../../src/oci/digest.js";
import { run } from "./host.js";

/** Hands out temporary paths and stores, and removes them after the file's tests. */
export function useScratch() {
  let root: string | undefined;
  let count = 0;
  const stores: ImageStore[] = [];
  afterAll(async () => {
    await Promise.all(stores.map((store) => store.close()));
    if (root) await run("rm", ["-rf", root]);
  });
  function path() {
    root ??= mkdtempSync(join(tmpdir(), "flotilla-image-"));
    return join(root, String(count++));
  }
  async function open(options: Partial<ImageStoreOptions> = {}) {
    const store = await openImageStore({ directory: path(), ...options });
    stores.push(store);
    return store;
  }
  return { path, open };
}

export function filesOf({ directory }: ImageStore) {
  const list = (name: string) => readdirSync(join(directory, name)).sort();
  return {
    blobs: list("blobs/sha256").map((hex) => `sha256:${hex}`),
    snapshots: list("snapshots").filter((name) => name !== "empty"),
    ingest: list("ingest"),
    temporary: list("tmp"),
  };
}

export const NO_FILES = { blobs: [], snapshots: [], ingest: [], temporary: [] };

export function blobPath(store: ImageStore, digest: string) {
  return join(store.directory, "blobs", digest.replace(":", "/"));
}

/** Every blob has its digest, every image has its blobs, and no work is left half done. */
export async function expectConsistent(store: ImageStore) {
  const { blobs, temporary } = filesOf(store);
  expect(temporary).toEqual([]);
  for (const digest of blobs) expect(digestOf(readFileSync(blobPath(store, digest)))).toBe(digest);
  for (const { digest, id, layers } of await store.list()) {
    for (const blob of [digest, id, ...layers.map((layer) => layer.digest)]) {
      expect(existsSync(blobPath(store, blob)), blob).toBe(true);
    }
  }
}

export async function expectFailure(promise: Promise<unknown>, code: string, message?: RegExp) {
  const error = await promise.then(
    () => expect.fail(`expected ${code}`),
    (error: unknown) => error,
  );
  if (!ImageError.is(error)) throw error;
  expect(error.code, error.message).toBe(code);
  if (message) expect(error.message).toMatch(message);
}
