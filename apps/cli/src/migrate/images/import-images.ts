import { familiarImage } from "@flotilla/client/docker";
import { CliError } from "../../errors.js";
import type { Sides } from "../sides.js";
import type { ImageMove, MovedImage } from "./plan-images.js";
import { sendArchive } from "./send-archive.js";

/** Copies the images that this machine lacks from Docker, and gives them their names in each project. */
export async function importImages(
  sides: Sides,
  images: readonly ImageMove[],
): Promise<MovedImage[]> {
  const moved: MovedImage[] = [];
  for (const image of images) {
    const { project, reference, dockerId, isBuilt } = image;
    const digest =
      moved.find((earlier) => earlier.dockerId === dockerId)?.digest ??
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
async function load(sides: Sides, { reference, dockerId }: ImageMove): Promise<string> {
  const name = familiarImage(reference);
  const [image] = await sendArchive(
    sides,
    name,
    () => sides.docker.stream("GET", `/images/${dockerId}/get`),
    (archive) => sides.api.images.load(archive),
  );
  if (image === undefined) throw new CliError(`cannot copy ${name}: Docker's archive is empty`);
  return image.digest;
}
