import { join } from "node:path";
import { Readable } from "node:stream";
import { familiarImage } from "@flotilla/client/internal/docker";
import { CliError } from "../../errors.js";
import type { Sides } from "../sides.js";
import { containerArchive } from "./container-archive.js";
import type { ImageMove, MovedImage } from "./plan-images.js";
import { sendArchive } from "./send-archive.js";

/** Copies the images that this machine lacks from Docker, and gives them their names in each project. */
export async function importImages(
  sides: Sides,
  images: readonly ImageMove[],
): Promise<MovedImage[]> {
  const moved: MovedImage[] = [];
  for (const image of images) {
    const { project, reference, dockerId, isBuilt, exportedContainer } = image;
    const isSame = (earlier: MovedImage): boolean =>
      earlier.dockerId === dockerId && earlier.exportedContainer === exportedContainer;
    const digest =
      moved.find(isSame)?.digest ??
      (await findImported(sides, image)) ??
      (await load(sides, image));
    const tag = { source: digest, target: reference, built: isBuilt === true };
    await sides.api.images.tag(tag, { project });
    moved.push({ ...image, digest });
  }
  return moved;
}

/** Docker's ID is the digest of the configuration in its classic store, and of the manifest in containerd's. */
async function findImported(
  { api, machine }: Sides,
  { project, reference, dockerId }: ImageMove,
): Promise<string | undefined> {
  for (const { digest, tags, machines } of await api.images.list({ project })) {
    if (!machines.includes(machine)) continue;
    if (digest === dockerId) return digest;
    if (tags.includes(reference) && (await api.images.inspect(digest)).id === dockerId)
      return digest;
  }
  return undefined;
}

/** An archive that is saved by ID has no tags, so loading it moves none. */
async function load(
  sides: Sides,
  { reference, dockerId, exportedContainer }: ImageMove,
): Promise<string> {
  const name = familiarImage(reference);
  const save = async (): Promise<Readable> => {
    if (exportedContainer === undefined)
      return sides.docker.stream("GET", `/images/${dockerId}/get`);
    const directory = join((await sides.docker.info()).DockerRootDir, "tmp", "flotilla-export");
    return Readable.from(containerArchive(sides.docker, exportedContainer, directory));
  };
  const [image] = await sendArchive(sides, name, save, (archive) => sides.api.images.load(archive));
  if (image === undefined) throw new CliError(`cannot copy ${name}: Docker's archive is empty`);
  return image.digest;
}
