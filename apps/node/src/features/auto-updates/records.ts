import type { FindingCode } from "@flotilla/client";
import * as v from "valibot";
import { fields, openCode } from "../../state/kinds/kind.js";
import type { Recourse } from "./recourse.js";

const ImageSchema = fields({
  /** The last successful check, in milliseconds since the epoch. */
  checkedAt: v.number(),
  /** The last check that has failed since then. */
  failedAt: v.exactOptional(v.number()),
  /** The digests and contents that were deployed already, oldest first. Only a `companion` is deployed twice. */
  tried: v.array(v.string()),
  /** This digest was in an update that failed with other tags. It is deployed again with their next images. */
  companion: v.exactOptional(fields({ digest: v.string(), of: v.array(v.string()) })),
  /** The contents of the digests of the last check, so that the next one needs only a HEAD request. */
  contents: v.exactOptional(v.record(v.string(), v.string())),
  /** It is reported while the services have the digest `pinned`. */
  notice: v.exactOptional(
    fields({
      code: openCode<FindingCode>(),
      digest: v.string(),
      pinned: v.string(),
      what: v.string(),
      hint: v.string(),
    }),
  ),
});

const RecourseSchema: v.GenericSchema<Recourse> = v.union([
  fields({ type: v.literal("code") }),
  fields({ type: v.literal("data"), stopFirst: v.array(v.string()) }),
  fields({ type: v.literal("none"), why: v.string() }),
]);

const NewImageSchema = fields({
  reference: v.string(),
  /** The new digest, and the one that it replaces. */
  digest: v.string(),
  previous: v.string(),
});

const AttemptSchema = fields({
  // The first image has these fields, and the rest are in `others`.
  ...NewImageSchema.entries,
  others: v.exactOptional(v.array(NewImageSchema)),
  /** The ID of the deployment. That of its rollback ends in `-undo`. */
  id: v.string(),
  /** The revision before it. */
  revision: v.number(),
  isConfined: v.boolean(),
  /** When it began, in milliseconds since the epoch. */
  at: v.exactOptional(v.number()),
  /** The services that get the new images, and how their failure can be undone. */
  updated: v.exactOptional(v.array(fields({ unit: v.string(), overlaps: v.boolean() }))),
  /** An attempt that an early release began has no `recourse`, and is not undone. */
  recourse: v.exactOptional(RecourseSchema),
});

const AutoUpdateSchema = fields({
  /** The project's `createdAt`. A later project of the same name starts afresh. */
  project: v.number(),
  /** By canonical image reference. */
  images: v.record(v.string(), ImageSchema),
  attempt: v.exactOptional(AttemptSchema),
});

const SettingsSchema = fields({ schedule: v.exactOptional(v.string()) });

/** The checks of one image tag. */
export type ImageRecord = v.InferOutput<typeof ImageSchema>;
/** An image that an update deploys. */
export type NewImage = v.InferOutput<typeof NewImageSchema>;
/** An update that has not ended yet. A project has at most one. */
export type Attempt = v.InferOutput<typeof AttemptSchema>;
/** The automatic updates of one project. */
export type AutoUpdateRecord = v.InferOutput<typeof AutoUpdateSchema>;

const TRIED_MAX = 40;

/** Adds digests or contents to those that were deployed already. */
export function withTried(image: ImageRecord, added: readonly string[]): ImageRecord {
  return { ...image, tried: [...new Set([...image.tried, ...added])].slice(-TRIED_MAX) };
}

/** Lists all images of an update. */
export function imagesOf({ reference, digest, previous, others = [] }: Attempt): NewImage[] {
  return [{ reference, digest, previous }, ...others];
}

/** Record kinds for automatic image updates. */
export const AUTO_UPDATE_KINDS = {
  /** By project. Workers follow it, because any machine may be asked for findings. */
  autoUpdate: {
    folder: "auto-updates",
    schema: AutoUpdateSchema,
    writer: "manager",
    followers: "all",
  },
  /** One record, named `cluster`. */
  autoUpdateSettings: {
    folder: "auto-update-settings",
    schema: SettingsSchema,
    writer: "manager",
    followers: "all",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof AUTO_UPDATE_KINDS> {}
}
