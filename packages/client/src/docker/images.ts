import type { ImageDetail, ImageInfo } from "../index.js";
import { familiarImage, type ImageConfig } from "./details.js";
import { type DockerFields, each, NEVER, timeField } from "./fields.js";

/** An image's configuration leaves out the fields that have these values. */
const CONFIG_DEFAULTS: DockerFields = {
  ...each(null, "Cmd Entrypoint Env OnBuild Volumes"),
  ...each("", "User WorkingDir"),
  ArgsEscaped: false,
};

/**
 * Returns an image's repository as users write it, and its tag.
 *
 * @example
 * ```ts
 * splitTag("docker.io/library/nginx"); // ["nginx", "latest"]
 * ```
 */
export function splitTag(reference: string): [repository: string, tag: string] {
  const [, name = "", tag = "latest"] =
    /^(.*?)(?::([\w.-]+))?(@.*)?$/.exec(familiarImage(reference)) ?? [];
  return [name, tag];
}

/**
 * Converts the filter `reference` to the source of a regular expression for `REPOSITORY:TAG`.
 *
 * @example
 * ```ts
 * new RegExp(referencePattern("ngi*")).test("nginx:1"); // true
 * ```
 */
export function referencePattern(glob: string): string {
  const escaped = familiarImage(glob).replaceAll(/[^\w*]/g, "\\$&");
  return `^${escaped.replaceAll("*", "[^/]*")}(:[^/]*)?$`;
}

/**
 * Tells whether an image has no name, and no unit or rollback needs it.
 *
 * @example
 * ```ts
 * isDanglingImage({ tags: [], units: [] }); // true
 * ```
 */
export function isDanglingImage({ tags, units }: Pick<ImageInfo, "tags" | "units">): boolean {
  return tags.length === 0 && units.length === 0;
}

/**
 * Returns the fields that an image's listing shares with its inspection. As with Docker's containerd image
 * store, the ID is the digest that a registry knows.
 *
 * @example
 * ```ts
 * (await cluster.images.list()).map(summarizeImage);
 * ```
 */
export function summarizeImage({ digest, tags, size }: ImageInfo): DockerFields {
  const names = tags.map(splitTag);
  return {
    Id: digest,
    RepoTags: names.map((name) => name.join(":")),
    RepoDigests: [...new Set(names.map(([repository]) => `${repository}@${digest}`))],
    Size: size,
  };
}

/**
 * Returns the result of `docker image inspect`.
 *
 * @example
 * ```ts
 * inspectImage(await cluster.images.inspect("nginx"));
 * ```
 */
export function inspectImage(image: ImageDetail): DockerFields {
  const { origin } = image;
  const [Os, Architecture, Variant] = image.platform.split("/");
  return {
    ...summarizeImage(image),
    Created: NEVER,
    ...timeField("Created", image.createdAt),
    Os,
    Architecture,
    ...(Variant && { Variant }),
    Parent: "",
    ...(origin && {
      Author: origin.author,
      Comment: origin.comment,
      DockerVersion: origin.dockerVersion,
    }),
    // Docker also has no time for an image that was only pulled.
    Metadata: { LastTagTime: NEVER },
    GraphDriver: { Data: {}, Name: "overlay2" },
    Config: {
      ...CONFIG_DEFAULTS,
      ...image.config,
      Labels: (image.config as ImageConfig).Labels ?? {},
    },
    RootFS: { Type: "layers", Layers: image.layers.map(({ digest }) => digest) },
  };
}
