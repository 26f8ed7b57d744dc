// Recognizes the programs that need special treatment, by their images' names.
import { isDockerSocket } from "@flotilla/units";
import type { DockerContainer } from "../docker/types.js";

const MANAGERS =
  /(?:^|\/)(?:portainer(?:-[ce]e|\/agent)?|dockge|dockhand|(?:komodo-)?periphery|arcane|yacht|watchtower|ouroboros|wud|whats-up-docker|tugtainer|doco-cd)$/;
const LAUNCHERS =
  /(?:^|\/)(?:gitlab-runner|act_runner|forgejo\/runner|github-runner|drone-runner-docker|woodpecker-agent|jenkins|all-in-one|wings|coolify)$/;

/** Each proxy finds its sites by a label or a variable. */
const PROXIES = [
  { name: "Traefik", image: /(?:^|\/)traefik$/, setting: /^traefik\.(?!enable=false)/ },
  { name: "Caddy", image: /(?:^|\/)caddy-docker-proxy$/, setting: /^caddy(?:_\d+)?[.=]/ },
  { name: "nginx-proxy", image: /(?:^|\/)(?:nginx-proxy|docker-gen)$/, setting: /^VIRTUAL_HOST/ },
];

/** Returns an image reference without its tag and digest. */
function repositoryOf(reference: string): string {
  return reference.replace(/@.*/, "").replace(/:[^/]*$/, "");
}

/** Tells whether a container deploys or updates others, and so could start the old ones again. */
export function isManager({ Config }: DockerContainer): boolean {
  const isWatchtower = Config.Labels?.["com.centurylinklabs.watchtower"] === "true";
  return isWatchtower || MANAGERS.test(repositoryOf(Config.Image));
}

/** Tells whether a container creates others through the socket, which Flotilla's does not allow. */
export function isLauncher(container: DockerContainer): boolean {
  return mountsSocket(container) && LAUNCHERS.test(repositoryOf(container.Config.Image));
}

export function mountsSocket({ Mounts }: DockerContainer): boolean {
  return Mounts.some(({ Source }) => isDockerSocket(Source));
}

/** Returns the name of the proxy that an image is, if it is one. */
export function proxyOf(image: string): string | undefined {
  return PROXIES.find((proxy) => proxy.image.test(repositoryOf(image)))?.name;
}

/** Returns the proxies that a container's labels and variables, each as `NAME=VALUE`, are meant for. */
export function proxiesAskedBy(settings: readonly string[]): string[] {
  const asked = PROXIES.filter((proxy) => settings.some((setting) => proxy.setting.test(setting)));
  return asked.map(({ name }) => name);
}
