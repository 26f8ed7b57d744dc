import * as v from "valibot";
import { fields } from "../../state/kinds/kind.js";
import { copyFollowers } from "./sources.js";

const image = fields({
  /** Such as `linux/amd64`. */
  platforms: v.array(v.string()),
  /** Compressed size for one platform, in bytes. */
  size: v.number(),
  /** Build time, in milliseconds since the epoch. */
  createdAt: v.exactOptional(v.number()),
  /** The registry reference that the image came from. It can be pulled again if all copies are lost. */
  origin: v.exactOptional(v.string()),
  /** The machine that read its manifests for a deployment. Others ask it before the registry. */
  resolvedBy: v.exactOptional(v.string()),
  /** A hash of the inputs of the last build that gave this image. */
  buildKey: v.exactOptional(v.string()),
  /** It was built elsewhere, and loaded. */
  builtElsewhere: v.exactOptional(v.boolean()),
  /** The projects whose limited callers have built or pulled it, with the tags that only they see. */
  projects: v.exactOptional(v.array(fields({ name: v.string(), tags: v.array(v.string()) }))),
});

/** The networks that RUN instructions can have. */
export const BUILD_NETWORKS = ["bridge", "host", "private", "none"] as const;

/** The default, `bridge`, has no record, because 0.7.0 cannot read that value. */
const buildSettings = fields({ network: v.picklist(["host", "private", "none"]) });

const imageTag = fields({
  digest: v.string(),
  /** The tag only remembers a registry's answer to a deployment or build, so the next deployment asks again. */
  cached: v.exactOptional(v.boolean()),
  /** The project whose build or pull has set it. Other projects keep their digests. */
  project: v.exactOptional(v.string()),
  /** With `cached` or `project`: the last value that a user has set, and its revision in the store. */
  explicit: v.exactOptional(fields({ digest: v.string(), revision: v.number() })),
});

const projectTag = fields({
  digest: v.string(),
  /** It keeps its image even before the project is first deployed. */
  kept: v.exactOptional(v.boolean()),
});

const imageCopy = fields({
  /** Why the machine could not fetch the image. Absent if it holds the image. */
  error: v.exactOptional(v.string()),
});

const registryCa = fields({
  /** PEM certificates. */
  certificates: v.string(),
});

/** Record kinds for container images. */
export const IMAGE_KINDS = {
  /** By digest. */
  image: { folder: "images", schema: image, writer: "manager", followers: "all" },
  /** By canonical reference. */
  imageTag: { folder: "image-tags", schema: imageTag, writer: "manager", followers: "all" },
  /** By `PROJECT/REFERENCE`. See project-tags.ts. */
  projectTag: {
    folder: "project-tags",
    schema: projectTag,
    writer: "manager",
    followers: "managers",
  },
  /** By `DIGEST/MACHINE`. It has no lease, because a copy outlasts a restart of its machine. */
  imageCopy: {
    folder: "image-copies",
    schema: imageCopy,
    writer: "machine",
    followers: copyFollowers,
  },
  /** By registry host. Unlike a login it is public, so workers read it too. */
  /** By `ID/MACHINE`, while a manager has a distant machine fetch an image. */
  imageGrant: {
    folder: "image-grants",
    schema: fields({ digest: v.string() }),
    writer: "manager",
    followers: "machine",
  },
  registryCa: { folder: "registry-cas", schema: registryCa, writer: "manager", followers: "all" },
  /** One record, named `cluster`. */
  buildSettings: {
    folder: "build-settings",
    schema: buildSettings,
    writer: "manager",
    followers: "all",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof IMAGE_KINDS> {}
}
