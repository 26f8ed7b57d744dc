import type { ImageTarget, TransferOptions } from "../api/transfer.js";
import { Semaphore } from "../concurrency/semaphore.js";
import { runAll } from "../concurrency/signals.js";
import { MAX_MANIFEST_BYTES } from "../oci/media-types.js";
import type { Descriptor } from "../oci/types.js";
import { imageNotFound } from "../store/catalog.js";
import { holdImage, type Operation } from "../store/context.js";
import { Progress } from "./progress.js";
import { PARALLEL_LAYERS } from "./pull.js";
import { callRemote } from "./read-blob.js";

async function upload(
  { content, signal }: Operation,
  target: ImageTarget,
  blob: Descriptor,
  progress: Progress,
): Promise<void> {
  const report = progress.step(blob, "uploading");
  async function* open(offset: number): AsyncGenerator<Uint8Array> {
    let position = offset;
    for await (const chunk of content.read(blob.digest, offset, signal)) {
      yield chunk;
      position += chunk.length;
      report(position);
    }
  }
  if (!(await callRemote(target.hasBlob(blob, { signal }), signal))) {
    report(0);
    await callRemote(target.putBlob(blob, open, { signal }), signal);
  }
  progress.finish(blob);
}

/** Implements `ImageStore.push`. The manifest is sent unchanged, so the digest stays the same. */
export async function push(
  op: Operation,
  reference: string,
  target: ImageTarget,
  options: TransferOptions & { readonly tag?: string | undefined },
): Promise<Descriptor> {
  const { digest, mediaType, manifest } = await holdImage(op, reference);
  const bytes = await op.content.readDocument(digest, MAX_MANIFEST_BYTES);
  if (bytes === undefined) throw imageNotFound(reference);
  const layers = [...new Map(manifest.layers.map((layer) => [layer.digest, layer])).values()];
  const progress = new Progress(options.onProgress);
  for (const layer of layers) progress.announce(layer);
  const turns = new Semaphore(PARALLEL_LAYERS);
  await runAll(op.signal, (signal) => {
    const send = (blob: Descriptor, reporter: Progress): Promise<void> =>
      turns.run(() => upload({ ...op, signal }, target, blob, reporter), signal);
    return [
      ...layers.map((layer) => send(layer, progress)),
      send(manifest.config, new Progress(undefined)),
    ];
  });
  const { signal } = op;
  const name = options.tag ?? digest;
  await callRemote(target.putManifest(name, { bytes, mediaType }, { signal }), signal);
  return { mediaType, digest, size: bytes.length };
}
