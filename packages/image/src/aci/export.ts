import { pipeline, Readable } from "node:stream";
import { createGzip } from "node:zlib";
import type { ImageStore } from "../api/image-store.js";
import type { AbortOptions } from "../api/transfer.js";
import { encodeTar, withHardLinks } from "../build/files/content.js";
import { Pacer } from "../build/files/pacer.js";
import { parseReference } from "../registry/parse-reference.js";
import { repositoryName } from "../registry/reference.js";
import { encodeHeader, encodePadding } from "../tar/writer.js";
import { toManifest } from "./config.js";
import { listRootfs, openRootfs } from "./rootfs.js";

/** Options of {@link exportAci}. */
export interface ExportOptions extends AbortOptions {
  /** An image reference, which gives the ACI its name and version. */
  readonly reference: string;
}

/** Streams a stored image as one gzip ACI without dependencies. Needs root. */
export async function* exportAci(
  store: ImageStore,
  image: string,
  { reference, signal }: ExportOptions,
): AsyncGenerator<Uint8Array> {
  const parsed = parseReference(reference);
  // An AC Identifier has no port, and one separator at a time.
  const name = repositoryName(parsed)
    .replace(/:\d+(?=\/)/, "")
    .replace(/[^a-z0-9/]{2,}|[[\]:]/g, "-")
    .replace(/^-+|-+(?=\/)/g, "");
  await using lease = store.lease();
  const { config, layers } = await store.inspect(image, { lease });
  const pacer = new Pacer(signal);
  const listing = await listRootfs(await openRootfs(store, layers, { signal, lease }), pacer);
  const User = await withGroup(store, image, config.config?.User);
  const described = { ...config, config: { ...config.config, User } };
  const manifest = Buffer.from(JSON.stringify(toManifest(described, name, parsed.tag ?? "latest")));

  async function* tar(): AsyncGenerator<Buffer> {
    const size = manifest.length;
    const file = { type: "file", mode: 0o644, uid: 0, gid: 0, mtime: 0 } as const;
    yield Buffer.concat([encodeHeader({ ...file, path: "manifest", size }), manifest]);
    yield encodePadding(size);
    const moved = listing.map(
      ([path, entry]) => [`/rootfs${path === "/" ? "" : path}`, entry] as const,
    );
    yield* encodeTar(withHardLinks(moved), pacer);
  }
  yield* pipeline(Readable.from(tar(), { objectMode: false }), createGzip(), () => {});
}

/** An app must name its group. In OCI, the default is the user's group in /etc/passwd. */
async function withGroup(store: ImageStore, image: string, user = ""): Promise<string> {
  if (user === "" || user.includes(":")) return user;
  const passwd = await store.readFile(await store.unpack(image), "/etc/passwd");
  const entries = new TextDecoder()
    .decode(passwd)
    .split("\n")
    .map((line) => line.split(":"));
  return `${user}:${entries.find(([name, , uid]) => name === user || uid === user)?.[3] ?? 0}`;
}
