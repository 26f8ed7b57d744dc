import type { DockerSocketGrant, DockerSocketUser } from "./api/docker-socket.js";

/** The images of nginx-proxy. */
const PROXY_IMAGE = /^(\S*\/)?(nginx-proxy|docker-gen)([:@]\S*)?$/;

/** A service that has Flotilla's socket, and sees a project. */
export interface SocketReader {
  /** `PROJECT/SERVICE`. A limited caller does not learn that of another project's service. */
  readonly name?: string;
  /** It has the right `variables`. */
  readonly isGranted: boolean;
  /** Its image is that of a known proxy. */
  readonly isProxy: boolean;
}

/** Lists the services that see a project, and those that have a grant ahead of their deployment. A service's last user counts. */
export async function socketReaders(
  project: string,
  users: readonly DockerSocketUser[],
  grants: readonly DockerSocketGrant[],
  imageOf: (user: DockerSocketUser) => string | Promise<string>,
): Promise<SocketReader[]> {
  const readers = new Map<string, SocketReader>();
  for (const grant of grants.filter(({ rights }) => rights.includes("variables"))) {
    const name = `${grant.project}/${grant.service}`;
    readers.set(name, { name, isGranted: true, isProxy: false });
  }
  const seesProject = (user: DockerSocketUser): boolean =>
    user.access !== "host" && (user.scope !== "project" || user.project === project);
  for (const user of users) {
    if (user.project === undefined) continue;
    const name = `${user.project}/${user.service}`;
    readers.delete(name);
    if (!seesProject(user)) continue;
    const isGranted = user.granted?.includes("variables") === true;
    readers.set(name, { name, isGranted, isProxy: PROXY_IMAGE.test(await imageOf(user)) });
  }
  return [...readers.values()];
}
