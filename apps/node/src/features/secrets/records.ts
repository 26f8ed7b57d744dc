import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";

const metadata = fields({
  /**
   * The stored versions, oldest first; the last is current. Each is a counter and a random suffix, as
   * in `3-9f2c1a7e`, so that it names one value even after a removal or a restore.
   */
  versions: v.pipe(v.array(v.string()), v.minLength(1)),
  /** In bytes. Only config files have it. */
  size: v.exactOptional(v.number()),
  createdAt: v.number(),
  updatedAt: v.number(),
});

const schemas = {
  /** One record, `current`: the ID of the key that encrypts new values. */
  key: fields({
    id: v.string(),
    /** The keys that rotations have replaced, oldest first. Managers keep them for older backups. */
    retired: v.exactOptional(v.array(v.string())),
    /** Present during a rotation. Managers first fetch `next`, which then becomes `id`. */
    rotation: v.exactOptional(
      fields({
        phase: v.picklist(["distribute", "reencrypt"]),
        next: v.exactOptional(v.string()),
        startedAt: v.number(),
      }),
    ),
    /** The paths of values that the last rotation could not decrypt. */
    unreadable: v.exactOptional(v.array(v.string())),
  }),
  /** By machine ID, under its lease. Workers cannot write it, so it proves that a machine is a manager. */
  manager: fields({
    /** X25519, of this process. */
    publicKey: v.string(),
    /** The machine is a member of the store. */
    embedded: v.boolean(),
    /** The ID of the cluster key on its disk. */
    keyId: v.exactOptional(v.string()),
    /** The other keys on its disk. Records in the backups of early releases have none. */
    otherKeyIds: v.exactOptional(v.array(v.string())),
  }),
  /** By machine ID, under its lease: the X25519 key to which managers encrypt its units' secrets. */
  recipient: fields({ publicKey: v.string() }),
};

/** Record kinds for secrets and config files. The encrypted values are under the private prefix. */
export const SECRET_KINDS = {
  secret: { folder: "secrets", schema: metadata, writer: "manager", followers: "managers" },
  config: { folder: "configs", schema: metadata, writer: "manager", followers: "managers" },
  secretKey: { folder: "secret-keys", schema: schemas.key, writer: "manager", followers: "all" },
  secretManager: {
    folder: "secret-managers",
    schema: schemas.manager,
    writer: "manager",
    followers: "all",
  },
  secretRecipient: {
    folder: "secret-recipients",
    schema: schemas.recipient,
    writer: "machine",
    followers: "machine",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof SECRET_KINDS> {}
}
