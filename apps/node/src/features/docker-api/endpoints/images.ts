import { ClientError, type ImageInfo } from "@flotilla/client";
import { familiarImage } from "@flotilla/client/docker";
import { type DockerCall, DockerError, type Endpoint, readingApi, reply, visible } from "./call.js";
import { byFlag, byPattern, readFilters, testOf } from "./filters.js";
import { IMAGE_CONFIG, NEVER } from "./zero-values.js";

const repositoryOf = (tag: string): string => tag.replace(/:[^:/]+$/, "");

/** Returns the images that the client sees. One that sees only a project sees those of its containers. */
async function imagesOf(call: DockerCall): Promise<ImageInfo[]> {
  const all = await readingApi(call).images.list({ signal: call.signal });
  return all.filter(isVisibleIn(call));
}

function isVisibleIn(call: DockerCall): (image: ImageInfo) => boolean {
  const used = new Set(visible(call).map(({ details }) => details.digest));
  return ({ digest }) => call.client.project === undefined || used.has(digest);
}

/** `GET /images/json`. */
export const listImages: Endpoint = async (call) => {
  const byName = byPattern<ImageInfo>(({ tags }) =>
    tags.map(familiarImage).flatMap((tag) => [tag, repositoryOf(tag)]),
  );
  const test = testOf<ImageInfo>(readFilters(call), {
    dangling: byFlag(({ tags }) => tags.length === 0),
    reference: (glob) => byName(`^${glob.replaceAll(".", "\\.").replaceAll("*", "[^/]*")}$`),
  });
  const containers = visible(call);
  const listed = (await imagesOf(call)).filter(test).map((image) => ({
    ...namesOf(image),
    Containers: containers.filter(({ details }) => details.digest === image.digest).length,
    Created: Math.floor((image.createdAt ?? 0) / 1_000),
    Labels: null,
    ParentId: "",
    SharedSize: -1,
  }));
  reply(call.response, listed);
};

/** `GET /images/NAME/json`. */
export const inspectImage: Endpoint = async (call) => {
  const { name, signal } = call;
  const image = await readingApi(call)
    .images.inspect(name, { signal })
    .catch((error: unknown) => {
      if (!ClientError.is(error) || (error.status ?? 500) >= 500) throw error;
    });
  if (!image || !isVisibleIn(call)(image)) throw new DockerError(404, `No such image: ${name}`);
  const [Os, Architecture, Variant] = image.platform.split("/");
  reply(call.response, {
    ...namesOf(image),
    Os,
    Architecture,
    Variant,
    Config: { ...IMAGE_CONFIG, ...image.config },
    Created: image.createdAt === undefined ? NEVER : new Date(image.createdAt).toISOString(),
    Parent: "",
    Comment: "",
    DockerVersion: "",
    Author: "",
    Metadata: { LastTagTime: NEVER },
    GraphDriver: { Data: {}, Name: "overlay2" },
    RootFS: { Type: "layers", Layers: image.layers.map(({ digest }) => digest) },
  });
};

/** As with Docker's containerd image store, the ID is the digest that a registry knows. */
function namesOf({ digest, tags, size }: ImageInfo): object {
  const RepoTags = tags.map(familiarImage);
  const RepoDigests = [...new Set(RepoTags.map((tag) => `${repositoryOf(tag)}@${digest}`))];
  return { Id: digest, RepoTags, RepoDigests, Size: size };
}
