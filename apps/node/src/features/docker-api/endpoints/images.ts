import { ClientError, type ImageInfo } from "@flotilla/client";
import {
  familiarImage,
  inspectImage,
  isDanglingImage,
  referencePattern,
  summarizeImage,
} from "@flotilla/client/internal/docker";
import { type DockerCall, DockerError, type Endpoint, readingApi, reply, visible } from "./call.js";
import { byFlag, byPattern, readFilters, testOf } from "./filters.js";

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
  const byName = byPattern<ImageInfo>(({ tags }) => tags.map(familiarImage));
  const test = testOf<ImageInfo>(readFilters(call), {
    dangling: byFlag(isDanglingImage),
    reference: (glob) => byName(referencePattern(glob)),
  });
  const containers = visible(call);
  const listed = (await imagesOf(call)).filter(test).map((image) => ({
    ...summarizeImage(image),
    Containers: containers.filter(({ details }) => details.digest === image.digest).length,
    // Docker's schema requires these fields, even if they are unknown.
    Created: Math.floor((image.createdAt ?? 0) / 1_000),
    Labels: null,
    ParentId: "",
    SharedSize: -1,
  }));
  reply(call.response, listed);
};

/** `GET /images/NAME/json`. */
export const getImage: Endpoint = async (call) => {
  const { name, signal } = call;
  const image = await readingApi(call)
    .images.inspect(name, { signal })
    .catch((error: unknown) => {
      if (!ClientError.is(error) || (error.status ?? 500) >= 500) throw error;
    });
  if (!image || !isVisibleIn(call)(image)) throw new DockerError(404, `No such image: ${name}`);
  reply(call.response, inspectImage(image));
};
