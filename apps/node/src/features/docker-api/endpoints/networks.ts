import {
  type DockerNetwork,
  dockerNetworks,
  findNetwork,
  inspectNetwork,
  recordedNetworks,
} from "@flotilla/client/internal/docker";
import { namedNetworks, networkSettings } from "../../network/index.js";
import { type DockerCall, DockerError, type Endpoint, reply, visible } from "./call.js";
import { byFlag, byLabel, byPattern, readFilters, testOf } from "./filters.js";

/** `GET /networks`. */
export const listNetworks: Endpoint = (call) => {
  const test = testOf<DockerNetwork>(readFilters(call), {
    name: byPattern(({ name }) => [name]),
    id: byPattern(({ id }) => [id]),
    label: byLabel(({ labels }) => labels),
    driver: (value) => (network) => network.driver === value,
    scope: (value) => () => value === "local",
    type: (value) => (network) => value === (network.isPredefined ? "builtin" : "custom"),
    dangling: byFlag(
      ({ isPredefined, members }) =>
        !isPredefined && members.every(({ dockerState }) => dockerState !== "running"),
    ),
  });
  // As in Docker, only an inspection names the containers.
  const listed = networksOf(call)
    .filter(test)
    .map((network) => ({ ...inspectNetwork(network), Containers: {} }));
  reply(call.response, listed);
};

/** `GET /networks/ID`. */
export const getNetwork: Endpoint = (call) => {
  const network = findNetwork(networksOf(call), call.name);
  if (network === undefined) throw new DockerError(404, `network ${call.name} not found`);
  reply(call.response, inspectNetwork(network));
};

/** A client that sees only a project sees that one's networks, and those of its containers. */
function networksOf(call: DockerCall): DockerNetwork[] {
  const { client, backend } = call;
  const ownerOf = (name: string): string | undefined => backend.ownership.ownerOf("network", name);
  const all = dockerNetworks({
    containers: visible(call).map(({ details }) => details),
    networks: namedNetworks(backend, backend.ownership),
    created: recordedNetworks([...backend.view.records.config.keys()]),
    range: networkSettings(backend.view)?.range,
    ownerOf,
  });
  if (client.project === undefined) return all;
  return all.filter(
    ({ name, isPredefined, members }) =>
      isPredefined || members.length > 0 || ownerOf(name) === client.project,
  );
}
