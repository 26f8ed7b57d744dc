// Docker's API for the containers of both engines. Docker's own command is its client, so options,
// templates and output are Docker's. A stopped container of a moved project is an old copy: it is
// hidden, and its name and ID stand for its successor in Flotilla.
import type { Wrapper } from "@flotilla/internal/docker-guard";
import { movedComposeFiles } from "../../local-paths/index.js";
import { DockerError, type Endpoint, findContainer, reply } from "../endpoints/call.js";
import { summariesFor } from "../endpoints/containers.js";
import { type DockerApi, describe, type Exchange, partsOf } from "../endpoints/docker-api.js";
import { endpointFor } from "../endpoints/table.js";
import type { Entry } from "../view/entries.js";
import { ARCHIVE_ENDPOINTS } from "./archive.js";
import { listBothVolumes, volumeEndpoint } from "./both-volumes.js";
import { passToDocker, readDocker } from "./docker-engine.js";

/** The containers of Flotilla that a socket shows. */
export interface Scope {
  readonly wrapper: Wrapper;
  /** If it is set, only the containers of this machine can be reached. */
  readonly machine: string | undefined;
}

type Labels = Readonly<Record<string, string>> | null;

/** An entry of `GET /containers/json`. */
interface Summary {
  readonly Names: readonly string[];
  readonly Labels: Labels;
  readonly State: string;
  readonly Created: number;
}

interface Inspection {
  readonly Name: string;
  readonly Config: { readonly Labels: Labels };
  readonly State: { readonly Status: string };
}

/** Answers a request from the engine that has its container. */
export async function answerForBoth(
  api: DockerApi,
  exchange: Exchange,
  scope: Scope,
): Promise<void> {
  try {
    const target = await targetOf(exchange, scope);
    if (target === "docker") return await passToDocker(scope.wrapper.dockerSocket, exchange);
    await api.handle({ ...exchange, ...(target && { target }), narrow: await narrowTo(scope) });
  } catch (error) {
    const [status, message] = describe(error);
    if (exchange.response.headersSent) exchange.response.destroy();
    else reply(exchange.response, { message }, status);
  }
}

/** Returns undefined for a request that Flotilla's usual endpoint answers. */
async function targetOf(
  { request, caller, signal }: Exchange,
  { wrapper }: Scope,
): Promise<Exchange["target"] | "docker"> {
  const { path } = partsOf(request);
  if (path === "/_ping" || path.startsWith("/exec/")) return undefined;
  if (path === "/containers/json") return [listBoth(wrapper), ""];
  if (path === "/volumes") return [listBothVolumes(wrapper), ""];

  const volume = /^\/volumes\/([^/]+)$/.exec(path)?.[1];
  if (volume !== undefined && request.method === "GET") {
    const endpoint = await volumeEndpoint(wrapper, volume, signal);
    return endpoint === undefined ? "docker" : [endpoint, volume];
  }

  const [, given, action] = /^\/containers\/\/?([^/]+)\/(.+)$/.exec(path) ?? [];
  if (given === undefined) return "docker";
  let name = given;
  const inDocker = await readDocker<Inspection>(
    wrapper.dockerSocket,
    `/containers/${given}/json`,
    signal,
  );
  // Docker takes a name such as db for the start of another container's ID, if it lacks that name.
  const isMovedName = wrapper.names.some((one) => one.kind === "container" && one.name === given);
  if (inDocker !== undefined && (!isMovedName || inDocker.Name === `/${given}`)) {
    name = inDocker.Name.slice(1);
    const project = projectOfCopy(wrapper, name, inDocker.Config.Labels, inDocker.State.Status);
    if (project === undefined) return "docker";
    if (wrapper.moving.includes(project)) {
      // The old copy may still have the present data, and can be read.
      if (request.method === "GET" && action === "json") return "docker";
      const hint = "wait for flotilla migrate, or run it again if it was interrupted";
      const message = `project ${project} is being moved between Docker and Flotilla; hint: ${hint}`;
      throw new DockerError(409, message);
    }
  }

  const route = `${request.method} /containers/${name}/${action}`;
  // Docker's command looks for an image of that name next, so a missing container comes first.
  const endpoint: Endpoint = (call) => {
    findContainer(call);
    const archive = action === "archive" ? ARCHIVE_ENDPOINTS[request.method ?? ""] : undefined;
    return (archive ?? endpointFor(route, caller())[0])(call);
  };
  return [endpoint, name];
}

/** Returns the guarded project of which a container of Docker is an old copy. One that runs is none. */
function projectOfCopy(
  { moved, moving, names }: Wrapper,
  name: string,
  labels: Labels,
  state: string,
): string | undefined {
  if (["running", "paused", "restarting"].includes(state)) return undefined;
  // Other containers can inherit the project's label from their image, but not this one.
  const project = labels?.["com.docker.compose.oneoff"] && labels["com.docker.compose.project"];
  if (project && [...moved, ...moving].includes(project)) return project;
  return names.find((one) => one.kind === "container" && one.name === name)?.project;
}

/** `GET /containers/json`. Each engine applies the filters to its own containers. */
function listBoth(wrapper: Wrapper): Endpoint {
  return async (call) => {
    const own = summariesFor(call) as Summary[];
    // Old copies would use up the limit.
    const query = new URLSearchParams(call.query);
    const limit = Math.max(Number(query.get("limit")) || 0, 0);
    if (limit > 0) query.set("all", "1");
    query.delete("limit");
    const path = `/containers/json?${query}`;
    const listed = (await readDocker<Summary[]>(wrapper.dockerSocket, path, call.signal)) ?? [];

    const others = listed.filter(({ Names: [name = ""], Labels, State }) => {
      const project = projectOfCopy(wrapper, name.slice(1), Labels, State);
      return project === undefined || wrapper.moving.includes(project);
    });
    const all = [...others, ...own].sort((a, b) => b.Created - a.Created);
    reply(call.response, limit > 0 ? all.slice(0, limit) : all);
  };
}

/**
 * Keeps the containers of moved projects and of `docker run`. Docker's Compose would start a second copy of any other
 * project that it lists. They get the labels by which it finds a project and its files.
 */
async function narrowTo({ wrapper, machine }: Scope): Promise<NonNullable<Exchange["narrow"]>> {
  const folders = await movedComposeFiles();
  const isShown = (entry: Entry): boolean =>
    (wrapper.moved.includes(entry.owner ?? "") ||
      entry.details.unit.oneOff?.command === "docker") &&
    !entry.isOfFolder &&
    (machine === undefined || entry.machine === machine);
  const labelled = (entry: Entry): Entry => {
    const folder = folders.get(entry.owner ?? "");
    if (folder === undefined) return entry;
    const labels = {
      ...entry.details.labels,
      "com.docker.compose.config-hash": entry.file.hash,
      "com.docker.compose.project.config_files": folder.files.join(","),
      "com.docker.compose.project.working_dir": folder.directory,
    };
    return { ...entry, details: { ...entry.details, labels } };
  };
  return (entries) =>
    new Map(
      [...entries]
        .filter(([, entry]) => isShown(entry))
        .map(([id, entry]) => [id, labelled(entry)]),
    );
}
