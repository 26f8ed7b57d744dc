import * as v from "valibot";
import { fields } from "../../../state/kinds/kind.js";

const trustKey = fields({
  /** `cosign` or `openpgp`. A key of an unknown type verifies nothing, but still protects its prefix. */
  type: v.string(),
  key: v.string(),
  /** Milliseconds since the epoch. */
  addedAt: v.number(),
});

const trustSettings = fields({ requireSignatures: v.boolean() });

const signature = v.variant("format", [
  fields({
    format: v.picklist(["simple-signing", "bundle"]),
    payload: v.string(),
    signature: v.string(),
    index: v.exactOptional(v.string()),
  }),
  /** A manager converted the image from a file, after it had verified the key's signature of that file. */
  fields({ format: v.literal("verified") }),
]);

/** Record kinds for image trust. */
export const TRUST_KINDS = {
  /** By `PREFIX/FINGERPRINT`. */
  trustKey: {
    folder: "trust-keys",
    schema: trustKey,
    carried: "all",
    writer: "manager",
    followers: "all",
  },
  /** There is one, named `cluster`. */
  trustSettings: {
    folder: "trust-settings",
    schema: trustSettings,
    carried: "all",
    writer: "manager",
    followers: "all",
  },
  /** By `DIGEST/FINGERPRINT/FORMAT`. A restored image needs those of keys that came after its backup. */
  signature: {
    folder: "trust-signatures",
    schema: signature,
    writer: "manager",
    followers: "all",
    carried: "writes",
  },
} as const;

declare module "../../../state/records.js" {
  interface Kinds extends KindsOf<typeof TRUST_KINDS> {}
}
