/** The fields that releases up to 0.7.0 write, and this one only imports. */
import * as v from "valibot";
import { fields } from "../../../state/kinds/kind.js";
import {
  type Declaration,
  PolicySchema,
  ServiceSettingsSchema,
  type Statement,
  StatementSchema,
} from "../declaration/records.js";
import type { ProjectRecord } from "../records.js";
import type { Revision, RevisionResult } from "../revisions/records.js";

const optional = v.exactOptional;

const OldProjectSchema = v.object({
  /** These two are a copy of the declaration's settings. Earlier releases have no other. */
  checkpointPolicy: optional(PolicySchema),
  services: optional(v.record(v.string(), ServiceSettingsSchema)),
  /** A deployment that has begun, and gets its revision when it ends. */
  deployment: optional(
    v.object({
      author: v.string(),
      at: v.number(),
      restores: optional(v.number()),
      /** The project had no units when it began. */
      isDown: optional(v.boolean()),
    }),
  ),
});

const PendingSchema = v.intersect([StatementSchema, fields({ deployment: v.string() })]);

/** The old fields of a project's record. */
export type OldProjectFields = v.InferOutput<typeof OldProjectSchema>;

/** The marks of an old revision, which is a snapshot of the units at the end of its deployment. */
interface Marks extends Omit<RevisionResult, "at" | "deviation"> {
  /** The services that were not seen to work. Absent in early releases, where only the outcome tells. */
  readonly unconfirmed?: readonly string[];
}

/** The `unconfirmed` of the old revisions that were read. */
const unconfirmedByRevision = new WeakMap<Revision, readonly string[]>();

/** Returns the old fields of a project's record. Damaged ones count as absent. */
export function oldFieldsOf(record: ProjectRecord): OldProjectFields {
  const parsed = v.safeParse(OldProjectSchema, record);
  return parsed.success ? parsed.output : {};
}

/** Returns a project's record without some of its old fields. */
export function withoutOldFields(
  record: ProjectRecord,
  ...names: (keyof OldProjectFields)[]
): ProjectRecord {
  const rest: ProjectRecord & OldProjectFields = { ...record };
  for (const name of names) delete rest[name];
  return rest;
}

/** Takes the statement of a deployment that has not been concluded out of a declaration. */
export function splitPending(stored: Declaration): {
  readonly declaration: Declaration;
  readonly pending?: Statement & { readonly deployment: string };
} {
  const { pending, ...declaration } = stored as Declaration & { readonly pending?: unknown };
  return v.is(PendingSchema, pending) ? { declaration, pending } : { declaration };
}

/** Takes the marks out of a stored revision. Unless it names its deployment, they are its result. */
export function splitMarks(stored: Revision & Marks): {
  readonly revision: Revision;
  readonly marked?: RevisionResult;
} {
  const { outcome, withData, refusals, unconfirmed, ...revision } = stored;
  if (revision.deployment !== undefined) return { revision };

  if (Array.isArray(unconfirmed)) unconfirmedByRevision.set(revision, unconfirmed);
  const marked = {
    at: revision.at,
    ...(outcome && { outcome }),
    ...(withData && { withData }),
    ...(refusals && { refusals }),
  };
  return { revision, marked };
}

/** Returns the services of an old revision that were not seen to work, if it says so. */
export function unconfirmedOf(revision: Revision): readonly string[] | undefined {
  return unconfirmedByRevision.get(revision);
}
