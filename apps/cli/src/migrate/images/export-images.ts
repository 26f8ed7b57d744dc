import { text } from "node:stream/consumers";
import type { ImageDetail } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import { familiarImage, splitTag } from "@flotilla/client/internal/docker";
import { generatedImageName } from "@flotilla/internal/compose";
import { CliError } from "../../errors.js";
import type { DockerClient } from "../docker/client.js";
import { deployedUnits, type Sides } from "../sides.js";
import type { MovedImage } from "./plan-images.js";
import { sendArchive } from "./send-archive.js";

const IMAGE_PIN = "image:";

/**
 * Gives Docker the images of a project's units, under the names that its Compose uses. Docker's projects
 * share their tags, so the project's containers must be created before the next call. If its services have
 * different versions of a tag, that of the `created` ones wins.
 */
export async function exportImages(
  sides: Sides,
  project: string,
  known: readonly MovedImage[] = [],
  created: readonly string[] = [],
): Promise<MovedImage[]> {
  const { api, docker } = sides;
  const moved: MovedImage[] = [];
  const units = (await deployedUnits(api, project)).sort(
    (a, b) => Number(created.includes(a.service)) - Number(created.includes(b.service)),
  );
  for (const { service, content } of units) {
    const { reference, digest } = pinnedImage(content);
    const image = await api.images.inspect(digest);
    const isBuilt = reference === `${generatedImageName(project, service)}:latest`;
    const name = isBuilt ? `${project}-${service}` : familiarImage(reference);

    const earlierIds = known.flatMap((one) => (one.digest === digest ? one.dockerId : []));
    const dockerId = name.includes("@")
      ? await provideByDigest(sides, name)
      : ((await findId(docker, [...earlierIds, image.id, digest])) ??
        (await load(sides, name, image)));
    if (!name.includes("@")) {
      const [repo, tag] = splitTag(name);
      await docker.call("POST", `/images/${dockerId}/tag`, { query: { repo, tag } });
    }
    moved.push({ project, services: [service], reference, dockerId, digest, bytes: image.size });
  }
  return moved;
}

function pinnedImage(content: string): { reference: string; digest: string } {
  const pins = Object.entries(splitPins(content).pins);
  const [key = "", digest = ""] = pins.find(([name]) => name.startsWith(IMAGE_PIN)) ?? [];
  return { reference: key.slice(IMAGE_PIN.length), digest };
}

async function load(sides: Sides, name: string, { digest }: ImageDetail): Promise<string> {
  const { api, docker } = sides;
  const output = await sendArchive(
    sides,
    name,
    () => api.images.save([digest]),
    async (archive) =>
      text(await docker.stream("POST", "/images/load", { archive, query: { quiet: "1" } })),
  );
  const failure = failureIn(output);
  const [, id] = /Loaded image(?: ID)?: (sha256:[0-9a-f]{64})/.exec(output) ?? [];
  if (id !== undefined && failure === undefined) return id;
  throw new CliError(`cannot copy ${name} to Docker: ${failure ?? output.trim()}`);
}

/** Only a pull gives an image a digest as its name in Docker. That cannot change the version. */
async function provideByDigest({ docker, progress }: Sides, name: string): Promise<string> {
  const present = await findId(docker, [name]);
  if (present !== undefined) return present;

  progress(`Pulling ${name}`);
  const failure = await docker
    .stream("POST", "/images/create", { query: { fromImage: name } })
    .then(text)
    .then(failureIn, (error: Error) => error.message);
  const pulled = await findId(docker, [name]);
  if (pulled !== undefined) return pulled;
  throw new CliError(`cannot pull ${name}: ${failure}`, {
    hint: `run docker pull ${name}, and then this command again`,
  });
}

/** Returns the ID of the first of these images that Docker has. */
async function findId(docker: DockerClient, names: readonly string[]): Promise<string | undefined> {
  for (const name of names) {
    const image = await docker.image(name);
    if (image !== undefined) return image.Id;
  }
  return undefined;
}

/** Docker reports a failed load or pull in a line of a successful response. */
function failureIn(output: string): string | undefined {
  for (const line of output.split("\n").filter((one) => one.startsWith("{"))) {
    const { errorDetail } = JSON.parse(line) as { errorDetail?: { message: string } };
    if (errorDetail) return errorDetail.message;
  }
  return undefined;
}
