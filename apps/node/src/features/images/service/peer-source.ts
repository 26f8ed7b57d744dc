import type { IncomingMessage } from "node:http";
import { ClientError, type Connection } from "@flotilla/client";
import { ImageError, type ImageSource } from "@flotilla/image";
import { digestOf, MAX_MANIFEST_BYTES } from "@flotilla/image/internal";
import { limited } from "../../../limited.js";

/** A peer that sends nothing for this long is given up. */
const SILENCE_MS = 30_000;
/** How long to wait for a manifest that the registry has too. */
const CACHED_MANIFEST_MS = 5_000;

/** Another machine's image store. The daemon relays the requests, because it has the credentials. */
export function peerSource(daemon: Connection, machine: string): ImageSource {
  async function open(
    digest: string,
    offset: number,
    signal: AbortSignal | undefined,
  ): Promise<IncomingMessage> {
    const path = `/flotilla/v1/local/images/relay/${machine}/${digest}?offset=${offset}`;
    try {
      return await daemon.open({ method: "GET", path, signal });
    } catch (error) {
      if (!ClientError.is(error)) throw error;
      throw new ImageError("unavailable", error.message, { cause: error });
    }
  }

  return {
    async getManifest(digest, { signal }) {
      const response = await open(digest, 0, signal);
      response.setTimeout(SILENCE_MS, () => response.destroy(new Error("the transfer stalled")));
      const chunks: Buffer[] = [];
      let size = 0;
      for await (const chunk of response as AsyncIterable<Buffer>) {
        size += chunk.length;
        if (size > MAX_MANIFEST_BYTES)
          throw new ImageError("too-large", "the manifest is too large");
        chunks.push(chunk);
      }
      return { bytes: Buffer.concat(chunks) };
    },
    async openBlob({ digest }, { offset, signal }) {
      return { body: await open(digest, offset, signal), offset };
    },
  };
}

/** Reads manifests from a peer if it has them, because registries count those requests. */
export function withManifestsFrom(peer: ImageSource, registry: ImageSource): ImageSource {
  return {
    openBlob: (blob, options) => registry.openBlob(blob, options),
    async getManifest(digest, options) {
      const signal = limited(options.signal ?? new AbortController().signal, CACHED_MANIFEST_MS);
      const cached = await peer.getManifest(digest, { signal }).catch(() => undefined);
      const isIntact = cached !== undefined && digestOf(cached.bytes) === digest;
      return isIntact ? cached : registry.getManifest(digest, options);
    },
  };
}
