import type { ContainerSpec } from "../runtime.js";
import { StartFailure } from "./start-failure.js";
import { hasUserNamespaces } from "./support.js";

function rootPaths({ root }: ContainerSpec): string[] {
  return [root.upper, ...root.layers];
}

/** Returns the host paths that a container mounts. */
export function bindSources({ mounts = [] }: ContainerSpec): string[] {
  return mounts.flatMap((mount) => (mount.kind === "bind" ? [mount.source] : []));
}

/** Returns the paths about which {@link usesUserNamespace} must know whether they can be ID-mapped. */
export function pathsToProbe(container: ContainerSpec): string[] {
  if (container.userNamespace === "host" || !hasUserNamespaces()) return [];
  return [...rootPaths(container), ...bindSources(container)];
}

/**
 * Decides whether a container gets a user namespace, and warns of what that decision costs. Throws
 * {@link StartFailure} if it must have one and cannot. A warning may end in `; hint: …`.
 */
export function usesUserNamespace(
  container: ContainerSpec,
  mappable: ReadonlySet<string>,
  warn: (message: string) => void,
): boolean {
  if (container.userNamespace === "host") return false;
  const { dockerDefaults } = container;
  const reason =
    rootObstacle(container, mappable) ?? (dockerDefaults && mountObstacle(container, mappable));
  if (reason === undefined) {
    for (const source of bindSources(container).filter((path) => !mappable.has(path))) {
      warn(
        `${source} does not support ID-mapped mounts; its files belong to nobody in the container; hint: add UserNS=host`,
      );
    }
    return true;
  }
  if (container.userNamespace === "private") {
    throw new StartFailure("NAMESPACE", `cannot use a user namespace: ${reason}`);
  }
  const key = dockerDefaults ? "userns_mode: host" : "UserNS=host";
  warn(`the container runs without a user namespace: ${reason}; hint: ${key} confirms this`);
  return false;
}

function rootObstacle(container: ContainerSpec, mappable: ReadonlySet<string>): string | undefined {
  if (!hasUserNamespaces()) return "it needs Linux 5.19 and user.max_user_namespaces > 0";
  const path = rootPaths(container).find((one) => !mappable.has(one));
  return path && `${path} cannot be mounted with an ID mapping`;
}

/** NFS, CIFS and most FUSE file systems have no ID mapping, and neither has a mount that arrives later. */
function mountObstacle(
  { mounts = [] }: ContainerSpec,
  mappable: ReadonlySet<string>,
): string | undefined {
  const mount = mounts.find(
    (one) => one.kind === "bind" && (one.followsHost || !mappable.has(one.source)),
  );
  return mount?.kind === "bind"
    ? `files at or below ${mount.source} would belong to nobody in one`
    : undefined;
}
