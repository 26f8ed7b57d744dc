import { formatReference, parseReference } from "@flotilla/image/reference";
import { nameOf } from "../docker/labels.js";
import type { DockerContainer, DockerImage } from "../docker/types.js";
import { type Pair, type Remark, type Sides, sectionOf } from "../sides.js";

/** The image that one name stands for in one project. */
export interface ImageMove {
  readonly project: string;
  readonly services: readonly string[];
  /** The canonical name in the services' units. */
  readonly reference: string;
  readonly dockerId: string;
  /** It is 0 if an earlier entry has the same image. */
  readonly bytes: number;
  /** It may have been built on this server, so a registry's image of the same name may be unrelated. */
  readonly isBuilt?: boolean;
  /** Present if Docker cannot save it: the ID of the container whose files take its place. */
  readonly exportedContainer?: string;
}

/** An image that both sides have. */
export interface MovedImage extends ImageMove {
  /** Its digest in Flotilla. */
  readonly digest: string;
}

/** The containers of a project that name one image. */
interface Users {
  readonly reference: string;
  /** The newest running container, or else the newest. */
  readonly leader: Pair;
  readonly pairs: Pair[];
}

/** Finds the images of containers by ID, because their tags may have moved. It changes nothing. */
export async function planImages(
  { docker }: Pick<Sides, "docker">,
  pairs: readonly Pair[],
): Promise<{ images: ImageMove[]; remarks: Remark[] }> {
  const images: ImageMove[] = [];
  const remarks: Remark[] = [];
  for (const users of groupByName(pairs)) {
    const { project, container } = users.leader;
    const dockerId = container.Image;
    remarks.push(...otherVersions(users));

    const image = await completeImage(docker, container);
    const services = [...new Set(users.pairs.map((pair) => pair.service))];
    const move = { project, services, reference: users.reference, dockerId };
    if (image === undefined) {
      const bytes = await fileSystemBytes(docker, container);
      images.push({ ...move, bytes, isBuilt: true, exportedContainer: container.Id });
      continue;
    }
    const bytes = images.some((earlier) => earlier.dockerId === dockerId) ? 0 : image.Size;
    images.push({ ...move, bytes, isBuilt: mayBeLocalBuild(image) });
  }
  return { images, remarks };
}

/**
 * Returns a container's image, if Docker has all of it. With containerd's store, a new build of the same
 * tag deletes it, and a pull may leave out a layer that another image has.
 */
export async function completeImage(
  docker: Sides["docker"],
  container: DockerContainer,
): Promise<DockerImage | undefined> {
  const image = await docker.image(container.Image);
  return image?.RootFS.Layers?.length ? image : undefined;
}

async function fileSystemBytes(docker: Sides["docker"], { Id }: DockerContainer): Promise<number> {
  const query = { size: "1" };
  const sized = await docker.json<{ SizeRootFs?: number }>("GET", `/containers/${Id}/json`, {
    query,
  });
  return Math.max(0, sized.SizeRootFs ?? 0);
}

/**
 * The classic store gives an image a digest only when it is pulled or pushed. In containerd's store,
 * every image has its ID as a digest, so only its registry can tell whether it came from there.
 */
function mayBeLocalBuild({ Id, Config, RepoDigests }: DockerImage): boolean {
  const isFromCompose = Config?.Labels?.["com.docker.compose.project"] !== undefined;
  const isFromRegistry = RepoDigests?.some((digest) => !digest.endsWith(`@${Id}`)) ?? false;
  return isFromCompose || !isFromRegistry;
}

function groupByName(pairs: readonly Pair[]): Users[] {
  const ranked = pairs.toSorted(
    ({ container: a }, { container: b }) =>
      Number(b.State.Running) - Number(a.State.Running) || b.Created.localeCompare(a.Created),
  );
  const groups = new Map<string, Users>();
  for (const pair of ranked) {
    const reference = formatReference(parseReference(sectionOf(pair).image));
    const key = `${pair.project} ${reference}`;
    const users = groups.get(key) ?? { reference, leader: pair, pairs: [] };
    users.pairs.push(pair);
    groups.set(key, users);
  }
  return [...groups.values()];
}

/** A name stands for one image within a project, and a running container with another has its own name. */
function otherVersions({ leader, pairs }: Users): Remark[] {
  const others = pairs.filter(({ container }) => container.Image !== leader.container.Image);
  return others.map(({ project, container }) => {
    const names = `${nameOf(container)} and ${nameOf(leader.container)}`;
    return {
      project,
      message: `${names} have different versions of ${container.Config.Image}`,
      hint: `${nameOf(container)} does not run, and gets the other version when it starts`,
      refuses: false,
    };
  });
}
