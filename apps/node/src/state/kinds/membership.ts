import * as v from "valibot";
import { fields } from "./kind.js";

const schemas = {
  /** A machine that ran `flotillad init` or `join`, by machine ID. It outlives the machine's lease. */
  member: fields({
    name: v.string(),
    /** Takes precedence over the role in the machine's certificate. */
    role: v.picklist(["manager", "worker"]),
    /** The machine is locked out permanently. */
    removed: v.exactOptional(v.boolean()),
    /** The machine is locked out as soon as it has no vote in the store. */
    removing: v.exactOptional(v.boolean()),
    /** SHA-256 of the machine's public key (SPKI, DER), in hex. Renewals keep the key. */
    keyFingerprint: v.string(),
    /** The address in its certificate. */
    ip: v.string(),
    /** URL of its API. */
    api: v.string(),
    /** URL of its store's peer port while it is a manager. */
    peerUrl: v.string(),
    /** URL of its store's client port while it is a manager. */
    clientUrl: v.string(),
    /** Milliseconds since the epoch. */
    joinedAt: v.number(),
    /** The name of the pool's machine whose single-use token it joined with. */
    poolMachine: v.exactOptional(v.string()),
    /** When its pool locked it out, in milliseconds since the epoch. */
    removedAt: v.exactOptional(v.number()),
  }),
  /** A certificate issued to a person or program, by the fingerprint of its key. */
  client: fields({
    name: v.string(),
    role: v.picklist(["read", "deploy", "admin"]),
    /** The project that the certificate is limited to. */
    project: v.exactOptional(v.string()),
    /** Milliseconds since the epoch. */
    expiresAt: v.number(),
    revoked: v.exactOptional(v.boolean()),
  }),
};

/** Record kinds for machine roles and certificates. Join tokens are under the private prefix. */
export const MEMBERSHIP_KINDS = {
  member: { folder: "members", schema: schemas.member, writer: "manager", followers: "all" },
  client: { folder: "clients", schema: schemas.client, writer: "manager", followers: "all" },
} as const;
