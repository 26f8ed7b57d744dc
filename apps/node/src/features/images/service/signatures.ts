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
      return findSignatures(repository, digest, { tag: parseReference(reference).tag, signal });
    },
    async uploadSignatures({ reference, digest, signatures, credentials }, { signal }) {
      const { uploadSignatures } = await import("@flotilla/image/signature");
      const repository = transfers.registry(credentials, {}).repository(reference);
      await uploadSignatures(repository, digest, signatures, { signal });
      return null;
    },
  };
}
