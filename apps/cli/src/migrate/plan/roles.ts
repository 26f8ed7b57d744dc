// Recognizes the programs that need special treatment, by their images' names.
import { isDockerSocket } from "@flotilla/units/internal";
import type { DockerContainer } from "../docker/types.js";

const MANAGERS =
  /(?:^|\/)(?:portainer(?:-[ce]e|\/agent)?|dockge|dockhand|(?:komodo-)?periphery|arcane|yacht|watchtower|ouroboros|wud|whats-up-docker|tugtainer|doco-cd)$/;
const LAUNCHERS =
  /(?:^|\/)(?:gitlab-runner|act_runner|forgejo\/runner|github-runner|drone-runner-docker|woodpecker-agent|jenkins|all-in-one|wings|coolify)$/;

/** The clients of the socket that only watch, signal or restart containers. */
const WATCHERS =
  /(?:^|\/)(?:acme-companion|letsencrypt-nginx-proxy-companion|alloy|autoheal|beszel-agent|cadvisor|crowdsec|diun|docker-volume-backup|dozzle|flame|glances|homarr|homepage|netdata|prometheus|promtail|telegraf|uptime-kuma|vector)$/;
const SOCKET_PROXIES = /(?:^|\/)(?:docker-)?socket-proxy$/;
/** The variables and options with which those proxies pass on a request that creates something. */
const ALLOWS_POST = /^(?:POST=(?!(?:0|false|no|off)?$)|SP_ALLOW_POST\w*=.|--?allowPOST\b)/i;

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

/**
 * Tells whether a client of the socket is known to create no containers. A proxy of the socket stands for
 * unknown clients, unless it passes on only their reads. A mount with `:ro` says nothing: Docker ignores it.
 */
export function createsNoContainers({ Config }: DockerContainer): boolean {
  const repository = repositoryOf(Config.Image);
  if (!SOCKET_PROXIES.test(repository))
    return WATCHERS.test(repository) || proxyOf(Config.Image) !== undefined;
  const settings = [...(Config.Env ?? []), ...(Config.Entrypoint ?? []), ...(Config.Cmd ?? [])];
  return !settings.some((setting) => ALLOWS_POST.test(setting));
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
