import { readdir, readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, extname, join } from "node:path";
import { promisify } from "node:util";
import { gzip } from "node:zlib";

/** One file of the built application. */
export interface Asset {
  readonly type: string;
  readonly plain: Buffer;
  readonly gzipped: Buffer;
}

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
  ".txt": "text/plain; charset=utf-8",
};

let loaded: Promise<ReadonlyMap<string, Asset>> | undefined;

/** Reads all files on first use. Requests only look names up, so none can reach another file. */
export function loadAssets(): Promise<ReadonlyMap<string, Asset>> {
  loaded ??= readAssets().catch((error: unknown) => {
    loaded = undefined;
    throw error;
  });
  return loaded;
}

async function readAssets(): Promise<ReadonlyMap<string, Asset>> {
  const manifest = createRequire(import.meta.url).resolve("@flotilla/dashboard/package.json");
  const root = join(dirname(manifest), "dist/ui");
  const assets = new Map<string, Asset>();
  for (const name of await readdir(root, { recursive: true })) {
    const type = TYPES[extname(name)];
    if (type === undefined) continue;
    const plain = await readFile(join(root, name));
    assets.set(name, { type, plain, gzipped: await promisify(gzip)(plain) });
  }
  return assets;
}
