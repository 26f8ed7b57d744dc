import { formatReference, parseReference } from "@flotilla/image/reference";
import { nameOf } from "../docker/labels.js";
import type { DockerImage } from "../docker/types.js";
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
  /** It was built on this server, so a registry's image of the same name may be unrelated. */
  readonly isBuilt?: boolean;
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
    const { project, service, container } = users.leader;
    const dockerId = container.Image;
    remarks.push(...otherVersions(users));

    const image = await docker.image(dockerId);
    if (image === undefined) {
      const message = `Docker no longer has the image of ${nameOf(container)}`;
      const hint = `docker compose up -d ${service} recreates it from the present image`;
      remarks.push({ project, message, hint, refuses: true });
      continue;
    }
    const services = [...new Set(users.pairs.map((pair) => pair.service))];
    const bytes = images.some((earlier) => earlier.dockerId === dockerId) ? 0 : image.Size;
    const { reference } = users;
    images.push({ project, services, reference, dockerId, bytes, isBuilt: isLocalBuild(image) });
  }
  return { images, remarks };
}

/** Compose labels its builds. The classic store also gives an image no digest until it is pulled or pushed. */
function isLocalBuild({ Config, RepoDigests }: DockerImage): boolean {
  const isFromCompose = Config?.Labels?.["com.docker.compose.project"] !== undefined;
  return isFromCompose || !RepoDigests?.length;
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

/** A name stands for one image within a project, so a container with another one would change its version. */
function otherVersions({ leader, pairs }: Users): Remark[] {
  const others = pairs.filter(({ container }) => container.Image !== leader.container.Image);
  return others.map(({ project, container }) => {
    const names = `${nameOf(container)} and ${nameOf(leader.container)}`;
    const refuses = container.State.Running;
    return {
      project,
      message: `${names} have different versions of ${container.Config.Image}`,
      hint: refuses
        ? "give each service its own tag, or update both with docker compose up -d"
        : `${nameOf(container)} does not run, and gets the other version when it starts`,
      refuses,
    };
  });
}
