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
    /** With `removed`: it was left behind by a restore, and no user has removed it. */
    removedByRestore: v.exactOptional(v.boolean()),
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
    /** It has joined through the underlay. `exposed`: the others reach it; else it is behind NAT. */
    distant: v.exactOptional(fields({ exposed: v.boolean() })),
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
    /** The generation of the CA that last issued it; 1 if absent. */
    generation: v.exactOptional(v.number()),
    /** The URLs of the managers' APIs that its holder was given. */
    endpoints: v.exactOptional(v.array(v.string())),
  }),
  /** One record, `current`: the last rotation of the CA. It has no private key. */
  authority: fields({
    /** The generation of the new CA. A cluster's first CA has 1. */
    generation: v.number(),
    phase: v.picklist(["trust", "contexts", "issue", "retire", "done"]),
    /** The new CA and the one that it replaces, PEM. */
    certificate: v.string(),
    previous: v.string(),
    /** The CAs of the last rotations, oldest first, each signed by its predecessor. */
    succession: v.array(fields({ certificate: v.string(), signature: v.string() })),
    /** Milliseconds since the epoch. */
    startedAt: v.number(),
    finishedAt: v.exactOptional(v.number()),
    /** An admin has received the result, so the next request starts another rotation. */
    acknowledged: v.exactOptional(v.boolean()),
  }),
  /** By machine ID: the last step of a rotation of the CA that is on the machine's disk and in use. */
  authorityReport: fields({
    generation: v.number(),
    step: v.picklist(["trust", "issue", "retire"]),
  }),
};

/** The name of the record of kind `authority`. */
export const CURRENT_AUTHORITY = "current";

/** Record kinds for machine roles and certificates. Join tokens are under the private prefix. */
export const MEMBERSHIP_KINDS = {
  member: { folder: "members", schema: schemas.member, writer: "manager", followers: "all" },
  client: {
    folder: "clients",
    schema: schemas.client,
    writer: "manager",
    followers: "all",
    carried: "writes",
  },
  authority: {
    folder: "authorities",
    schema: schemas.authority,
    writer: "manager",
    followers: "all",
    carried: "writes",
  },
  authorityReport: {
    folder: "authority-reports",
    schema: schemas.authorityReport,
    writer: "machine",
    followers: "machine",
  },
} as const;
