import { gzipSync } from "node:zlib";
import { type Descriptor, ImageError, type ImageSource, type Platform } from "../../src/index.js";
import { digestOf } from "../../src/oci/digest.js";
import { MediaType } from "../../src/oci/media-types.js";
import { hostPlatform } from "../../src/oci/platform.js";
import type { TarHeader } from "../../src/tar/header.js";
import { encodeEnd, encodeHeader, encodePadding } from "../../src/tar/writer.js";

export type Entry = Partial<TarHeader> & { path: string; content?: string | Buffer };

export const file = (path: string, content: string | Buffer = "", rest: Partial<Entry> = {}) => ({
  path,
  content,
  ...rest,
});
export const directory = (path: string, rest: Partial<Entry> = {}): Entry => ({
  type: "directory",
  path,
  mode: 0o755,
  ...rest,
});
export const symlink = (path: string, linkTarget: string): Entry => ({
  type: "symlink",
  path,
  linkTarget,
});
export const hardlink = (path: string, linkTarget: string): Entry => ({
  type: "hardlink",
  path,
  linkTarget,
});

export function tar(entries: readonly Entry[]): Buffer {
  const parts = entries.flatMap(({ content = "", ...entry }) => {
    const body = Buffer.from(content);
    const defaults = { type: "file", mode: 0o644, uid: 0, gid: 0, mtime: 1_700_000_000 } as const;
    const size = body.length;
    return [encodeHeader({ ...defaults, size, ...entry }), body, encodePadding(size)];
  });
  return Buffer.concat([...parts, encodeEnd()]);
}

export async function* stream(bytes: Uint8Array, chunkSize = 65_536) {
  for (let i = 0; i < bytes.length; i += chunkSize) yield bytes.subarray(i, i + chunkSize);
}

export async function collect(chunks: AsyncIterable<Uint8Array>) {
  const parts: Uint8Array[] = [];
  for await (const chunk of chunks) parts.push(chunk);
  return Buffer.concat(parts);
}

/** A tar, or a blob together with the tar that the configuration claims it to be. */
export type LayerInput = Buffer | { blob: Buffer; tar: Buffer };

/** An image source in memory that records what it is asked for. */
export class MemorySource implements ImageSource {
  readonly content = new Map<string, Buffer>();
  readonly opened: { digest: string; offset: number }[] = [];
  /** Replaces the body of layers. */
  serve?: ((rest: Buffer, blob: Descriptor) => AsyncIterable<Uint8Array>) | undefined;

  add(mediaType: string, content: Buffer | object, tag?: string): Descriptor {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const digest = digestOf(bytes);
    this.content.set(digest, bytes).set(tag ?? digest, bytes);
    return { mediaType, digest, size: bytes.length };
  }

  image(tag: string, inputs: LayerInput[], platform: Platform = hostPlatform(), extra = {}) {
    const pairs = inputs.map((tar) =>
      Buffer.isBuffer(tar) ? { tar, blob: gzipSync(tar, { level: 1 }) } : tar,
    );
    const layers = pairs.map(({ blob }) => this.add(MediaType.ociLayerGzip, blob));
    const rootfs = { type: "layers", diff_ids: pairs.map(({ tar }) => digestOf(tar)) };
    const config = this.add(MediaType.ociConfig, { ...platform, rootfs, ...extra });
    const manifest = { schemaVersion: 2, mediaType: MediaType.ociManifest, config, layers };
    const descriptor = { ...this.add(MediaType.ociManifest, manifest, tag), platform };
    return { digest: descriptor.digest, descriptor, manifest, layers };
  }

  index(tag: string, manifests: Descriptor[]) {
    return this.add(MediaType.ociIndex, { schemaVersion: 2, manifests }, tag);
  }

  async getManifest(reference: string) {
    return { bytes: this.#get(reference) };
  }

  async openBlob(blob: Descriptor, { offset }: { offset: number }) {
    const rest = this.#get(blob.digest).subarray(offset);
    if (blob.mediaType === MediaType.ociConfig) return { offset, body: stream(rest) };
    this.opened.push({ digest: blob.digest, offset });
    return { offset, body: this.serve?.(rest, blob) ?? stream(rest) };
  }

  #get(name: string) {
    const bytes = this.content.get(name);
    if (bytes === undefined) throw new ImageError("not-found", `${name} is not in the source`);
    return bytes;
  }
}
