import { currentDigest } from "@flotilla/image/internal";
import type { SignatureSource } from "@flotilla/image/signature";
import { parseReference } from "../references.js";
import type { Handlers } from "./handler.js";
import type { Transfers } from "./transfers.js";

/** Returns the handlers of the jobs that read and write signatures in registries. */
export function signatureHandlers(
  transfers: Transfers,
): Pick<Handlers, "findSignatures" | "uploadSignatures"> {
  return {
    async findSignatures({ reference, digest, credentials }, { signal }) {
      const { findSignatures } = await import("@flotilla/image/signature");
      const repository = transfers.registry(credentials).repository(reference);
      const { tag } = parseReference(reference);
      const source: SignatureSource = {
        ...repository,
        // The pull has just cached the index that the tag names.
        async getManifest(name, options) {
          const current = name === tag ? await currentDigest(repository, tag, options) : undefined;
          const cached = current && (await transfers.cachedManifest(current));
          return cached || repository.getManifest(name, options);
        },
      };
      return findSignatures(source, digest, { tag, signal });
    },
    async uploadSignatures({ reference, digest, signatures, credentials }, { signal }) {
      const { uploadSignatures } = await import("@flotilla/image/signature");
      const repository = transfers.registry(credentials, { mirrors: {} }).repository(reference);
      await uploadSignatures(repository, digest, signatures, { signal });
      return null;
    },
  };
}
