import type { ImageSource } from "../api/transfer.js";
import { ImageError } from "../errors.js";
import { isDigest } from "../oci/digest.js";
import { parseManifest } from "../oci/documents.js";
import { MAX_MANIFEST_BYTES } from "../oci/media-types.js";
import { imageNotFound } from "./catalog.js";
import type { StoreContext } from "./context.js";

/** Serves a store's content to another store. */
export function localSource({ catalog, content }: StoreContext): ImageSource {
  return {
    async getManifest(reference) {
      const digest = catalog.tags.entries.get(reference) ?? reference;
      const bytes = isDigest(digest) && (await content.readDocument(digest, MAX_MANIFEST_BYTES));
      if (!bytes) throw imageNotFound(reference);
      return { bytes, mediaType: parseManifest(bytes, `manifest ${digest}`).mediaType };
    },
    async openBlob({ digest }, { offset, signal }) {
      const size = await content.sizeOf(digest);
      if (size === undefined) throw new ImageError("not-found", `no such blob: ${digest}`);
      const start = Number.isInteger(offset) && offset >= 0 && offset <= size ? offset : 0;
      return { offset: start, body: content.read(digest, start, signal) };
    },
  };
}
