import { splitTag } from "@flotilla/client/internal/docker";
import type { DockerClient } from "../docker/client.js";
import type { DockerImage } from "../docker/types.js";
import type { MovedImage } from "./plan-images.js";

/**
 * Points the tag of each exported image to the newest image that Docker's containers have under that name.
 * On an older one, the next `docker compose up` would downgrade the other projects.
 */
export async function settleSharedTags(
  docker: DockerClient,
  exported: readonly MovedImage[],
): Promise<void> {
  const tags = new Set(exported.flatMap(({ reference }) => tagOf(reference) ?? []));
  const containers = await docker.containers();

  for (const name of tags) {
    const users = containers.filter(({ Config }) => tagOf(Config.Image) === name);
    const ids = new Set(users.map(({ Image }) => Image));
    const images = await Promise.all([...ids].map((id) => docker.image(id)));
    const [newest] = images.filter((image) => image !== undefined).toSorted(newestFirst);
    if (newest === undefined) continue;

    const [repo, tag] = splitTag(name);
    await docker.call("POST", `/images/${newest.Id}/tag`, { query: { repo, tag } });
  }
}

/** Returns a reference as `REPOSITORY:TAG`. One with a digest does not follow its tag, and has none. */
function tagOf(reference: string): string | undefined {
  return reference.includes("@") ? undefined : splitTag(reference).join(":");
}

function newestFirst(a: DockerImage, b: DockerImage): number {
  const builtAt = ({ Created = "" }: DockerImage): number => Date.parse(Created) || 0;
  return builtAt(b) - builtAt(a);
}
