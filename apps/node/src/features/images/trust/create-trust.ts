import { PolicyWriter } from "./policy-writer.js";
import { SignatureStore, type SignatureStoreOptions } from "./signature-store.js";
import { Signing, type SigningOptions } from "./signing.js";
import { Verifier } from "./verifier.js";

/** The parts of image trust. */
export interface Trust {
  readonly signatures: SignatureStore;
  readonly verifier: Verifier;
  readonly policy: PolicyWriter;
  readonly signing: Signing;
}

/** Assembles image trust. It is part of the images feature. */
export function createTrust(
  parts: SignatureStoreOptions & Omit<SigningOptions, "signatures">,
): Trust {
  const { store, keys, view, writer, service, logins } = parts;
  const signatures = new SignatureStore(parts);
  const verifier = new Verifier({
    view,
    signatures,
    async lookUp({ reference, digest }, { signal, credentials: given }) {
      const credentials = await logins.for(reference, given);
      return service.run("findSignatures", { reference, digest, credentials }, { signal });
    },
  });
  const policy = new PolicyWriter({ store, keys, view, signatures, verifier });
  const signing = new Signing({ view, writer, service, logins, signatures });
  return { signatures, verifier, policy, signing };
}
