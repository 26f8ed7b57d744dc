import type { DockerClient } from "../access/clients.js";
import { DockerError, type Endpoint, Refusal } from "./call.js";
import { listContainers } from "./containers.js";
import { events } from "./events.js";
import { createExec, inspectExec, resizeExec, startExec } from "./exec.js";
import { getImage, listImages } from "./images.js";
import { inspect } from "./inspect.js";
import { kill, restart, start, stop } from "./lifecycle.js";
import { logs } from "./logs.js";
import { getNetwork, listNetworks } from "./networks.js";
import { stats, top } from "./stats.js";
import { info, version } from "./system.js";
import { getVolume, listDockerVolumes } from "./volumes.js";

/** A pattern for `METHOD PATH`. Its group is the name or ID. */
type Route<T> = readonly [RegExp, T];

const READ: readonly Route<Endpoint>[] = [
  [/^GET \/containers\/json$/, listContainers],
  [/^GET \/containers\/(.+)\/json$/, inspect],
  [/^GET \/containers\/(.+)\/logs$/, logs],
  [/^GET \/containers\/(.+)\/stats$/, stats],
  [/^GET \/containers\/(.+)\/top$/, top],
  [/^GET \/events$/, events],
  [/^GET \/info$/, info],
  [/^GET \/version$/, version],
  [/^GET \/networks\/?$/, listNetworks],
  [/^GET \/networks\/(.+)$/, getNetwork],
  [/^GET \/volumes$/, listDockerVolumes],
  [/^GET \/volumes\/(.+)$/, getVolume],
  [/^GET \/images\/json$/, listImages],
  [/^GET \/images\/(.+)\/json$/, getImage],
];

const CONTROL: readonly Route<Endpoint>[] = [
  [/^POST \/containers\/(.+)\/start$/, start],
  [/^POST \/containers\/(.+)\/stop$/, stop],
  [/^POST \/containers\/(.+)\/restart$/, restart],
  [/^POST \/containers\/(.+)\/kill$/, kill],
  [/^POST \/containers\/(.+)\/exec$/, createExec],
  [/^POST \/exec\/(.+)\/start$/, startExec],
  [/^POST \/exec\/(.+)\/resize$/, resizeExec],
  [/^GET \/exec\/(.+)\/json$/, inspectExec],
];

/** Flotilla's commands for the requests that are not served. */
const ALTERNATIVES: readonly Route<string>[] = [
  [/^POST \/containers\/create$/, "flotilla compose up or flotilla docker run"],
  [
    /^DELETE \/containers\/|^POST \/containers\/prune$/,
    "flotilla docker rm or flotilla compose down",
  ],
  [
    /^POST \/containers\/.+\/(rename|update)$/,
    "flotilla compose up or flotilla deploy, with changed files",
  ],
  [/^POST \/containers\/.+\/(un)?pause$/, "flotilla docker stop and flotilla docker start"],
  [/^POST \/containers\/.+\/wait$/, "flotilla compose wait"],
  [
    / \/containers\/.+\/(attach|attach\/ws|resize)$/,
    "flotilla docker logs or flotilla docker exec",
  ],
  [/ \/containers\/.+\/(archive|export|changes)$/, "flotilla docker cp"],
  [/^POST \/images\/create$/, "flotilla docker pull, or automatic updates"],
  [/^POST \/(build|session|grpc)/, "flotilla docker build"],
  [/^POST \/auth$/, "flotilla docker login"],
  [/ \/(images|commit|distribution)/, "flotilla image"],
  [/^GET \/system\/df$/, "flotilla docker system df"],
  [/ \/volumes/, "flotilla docker volume"],
  [/ \/networks/, "flotilla docker network, or the networks of the project's files"],
];

const SWARM = / \/(swarm|nodes|services|tasks|secrets|configs)(\/|$)/;

function match<T>(routes: readonly Route<T>[], request: string): [T, string] | undefined {
  for (const [pattern, value] of routes) {
    const found = pattern.exec(request);
    if (found !== null) return [value, found[1] ?? ""];
  }
  return undefined;
}

/** Returns the endpoint for `METHOD PATH`, and the name in the path. Throws if the client may not call it. */
export function endpointFor(request: string, client: DockerClient): [Endpoint, string] {
  const found =
    match(READ, request) ?? (client.access === "control" ? match(CONTROL, request) : undefined);
  if (found !== undefined) return found;
  if (match(CONTROL, request)) {
    const message = `cannot ${request}: this container may only read`;
    throw new Refusal({ kind: "control", message, hint: controlHint(client) });
  }
  // Clients look for these words.
  if (SWARM.test(request)) throw new DockerError(503, "This node is not a swarm manager.");
  const [alternative] = match(ALTERNATIVES, request) ?? [];
  if (alternative === undefined) throw new DockerError(404, "page not found");
  const ownDocker = ", or set x-flotilla.docker-api: host for the machine's own Docker";
  throw new Refusal({
    kind: "unsupported",
    message: `cannot ${request}: Flotilla's Docker socket does not offer it`,
    hint: `use ${alternative}${client.container?.isOfFolder ? "" : ownDocker}`,
  });
}

function controlHint({ container }: DockerClient): string {
  if (container?.service === undefined) return "mount the socket without :ro";
  const { project, service } = container.service;
  const command = `flotilla docker socket ${project}/${service} --grant control`;
  const edit = container.isOfFolder
    ? "mount the socket without :ro"
    : "set x-flotilla.docker-api: control on its service";
  return `${edit}, or run as an admin: ${command}`;
}
