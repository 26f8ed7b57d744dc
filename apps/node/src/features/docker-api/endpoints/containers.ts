import {
  CONTAINER_FILTERS,
  type DockerDetails,
  type DockerPort,
  inspectContainer,
  portsOf,
  statusText,
} from "@flotilla/client/internal/docker";
import type { Entry } from "../view/entries.js";
import {
  type DockerCall,
  DockerError,
  type Endpoint,
  findContainer,
  flag,
  reply,
  visible,
} from "./call.js";
import { byFlag, byLabel, byPattern, type FilterOf, readFilters, testOf } from "./filters.js";

/** Clients ask for states that no container of Flotilla has. */
const WORDS: Readonly<Record<string, readonly string[]>> = {
  status: ["created", "running", "paused", "restarting", "removing", "exited", "dead"],
  health: ["starting", "healthy", "unhealthy", "none"],
};

/** `GET /containers/json`. */
export const listContainers: Endpoint = (call) => reply(call.response, summariesFor(call));

/** Returns the answer to `GET /containers/json`. */
export function summariesFor(call: DockerCall): object[] {
  const filters = readFilters(call);
  const limit = Number(call.query.get("limit")) || 0;
  const all = flag(call, "all") || filters.has("status") || limit > 0;
  const test = testOf(filters, filtersOf(call));
  const listed = visible(call).filter((entry) => (all || isUp(entry.details)) && test(entry));
  const now = Date.now();
  return (limit > 0 ? listed.slice(0, limit) : listed).map((entry) => ({
    ...summaryOf(entry),
    Status: statusText(entry.details, now),
  }));
}

function isUp({ dockerState }: DockerDetails): boolean {
  return dockerState === "running" || dockerState === "restarting";
}

function filtersOf(call: DockerCall): Record<string, FilterOf<Entry>> {
  const shared = Object.entries(CONTAINER_FILTERS).map(([key, test]): [string, FilterOf<Entry>] => [
    key,
    (value) => {
      if (WORDS[key]?.includes(value) !== false) return ({ details }) => test(details, value);
      throw new DockerError(400, `invalid filter '${key}=${value}'`);
    },
  ]);
  const byAge =
    (sign: number): FilterOf<Entry> =>
    (name) => {
      const { createdAt } = findContainer(call, name);
      return (entry) => Math.sign(entry.createdAt - createdAt) === sign;
    };
  return {
    ...Object.fromEntries(shared),
    name: byPattern(({ details: { name } }) => [name, `/${name}`]),
    label: byLabel(({ details }) => details.labels),
    before: byAge(-1),
    since: byAge(1),
    "is-task": byFlag(() => false),
    publish: byPort("PublicPort"),
    expose: byPort("PrivatePort"),
  };
}

function byPort(field: keyof DockerPort): FilterOf<Entry> {
  return (value) => {
    const [, first, last = first, type = "tcp"] =
      /^(\d+)(?:-(\d+))?(?:\/(\w+))?$/.exec(value) ?? [];
    if (first === undefined) throw new DockerError(400, `invalid filter: ${value} is not a port`);
    const isWanted = (port: DockerPort): boolean =>
      port.Type === type &&
      Number(port[field]) >= Number(first) &&
      Number(port[field]) <= Number(last);
    return ({ details }) => portsOf(details).some(isWanted);
  };
}

/** Each change of a container makes new details, so these can be kept for as long as they exist. */
const summaries = new WeakMap<DockerDetails, object>();

function summaryOf(entry: Entry): object {
  const { details, createdAt } = entry;
  const known = summaries.get(details);
  if (known !== undefined) return known;
  const { Mounts, HostConfig, NetworkSettings } = inspectContainer(details);
  const summary = {
    Id: details.id,
    Names: [`/${details.name}`],
    Image: details.imageName,
    ImageID: details.digest,
    Command: details.command.map((word) => (word.includes(" ") ? `'${word}'` : word)).join(" "),
    Created: Math.floor(createdAt / 1_000),
    Ports: portsOf(details),
    Labels: details.labels,
    State: details.dockerState,
    HostConfig: { NetworkMode: HostConfig["NetworkMode"] },
    NetworkSettings: { Networks: NetworkSettings.Networks },
    Mounts,
  };
  summaries.set(details, summary);
  return summary;
}
