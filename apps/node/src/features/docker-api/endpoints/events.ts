import { once } from "node:events";
import { networkDriver, networkId } from "@flotilla/client/internal/docker";
import { limited } from "../../../limited.js";
import { type DockerClient, shownTo } from "../access/clients.js";
import type { LoggedChange } from "../view/event-log.js";
import { type Endpoint, timeOf } from "./call.js";
import { byLabel, type FilterOf, readFilters, testOf } from "./filters.js";

/** A client that has this many unread bytes is disconnected, so that it lists the containers again. */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/** A timer with a longer delay fires at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

interface DockerEvent {
  readonly Type: string;
  readonly Action: string;
  readonly Actor: { readonly ID: string; readonly Attributes: Readonly<Record<string, string>> };
}

const byActor: FilterOf<DockerEvent> =
  (value) =>
  ({ Actor }) =>
    Actor.ID.startsWith(value) || (Actor.Attributes["name"]?.startsWith(value) ?? false);

const FILTERS: Readonly<Record<string, FilterOf<DockerEvent>>> = {
  type: (value) => (event) => event.Type === value,
  // `health_status` stands for `health_status: healthy` too.
  event: (value) => (event) => event.Action === value || event.Action.startsWith(`${value}: `),
  scope: (value) => () => value === "local",
  label: byLabel(({ Actor }) => Actor.Attributes),
  image: (value) => (event) => {
    const image = event.Actor.Attributes["image"];
    return image === value || image?.replace(/:[^:/]+$/, "") === value;
  },
  container: byActor,
  network: byActor,
  volume: byActor,
  daemon: byActor,
  plugin: byActor,
  node: byActor,
  service: byActor,
  secret: byActor,
  config: byActor,
};

/** `GET /events`. */
export const events: Endpoint = async (call) => {
  const { response, client, catalog, signal } = call;
  const [since, until] = [timeOf(call, "since"), timeOf(call, "until")];
  // As in Docker, an unknown filter is ignored here.
  const filters = [...readFilters(call)].filter(([key]) => Object.hasOwn(FILTERS, key));
  const test = testOf(new Map(filters), FILTERS);
  function send(change: LoggedChange): void {
    const { timeNano } = change;
    if (timeNano < (since ?? 0n) || timeNano > (until ?? timeNano)) return;
    const event = eventOf(change, client);
    if (event === undefined || !test(event)) return;
    if (response.writableLength > UNREAD_BYTES_MAX) return void response.destroy();
    const times = `"scope":"local","time":${timeNano / 1_000_000_000n},"timeNano":${timeNano}`;
    response.write(`${JSON.stringify(event).slice(0, -1)},${times}}\n`);
  }
  response.writeHead(200, { "Content-Type": "application/json" }).flushHeaders();
  if ((since ?? until) !== undefined) for (const change of catalog.events.recent) send(change);
  const leftMs = until === undefined ? Infinity : Number(until / 1_000_000n) - Date.now();
  const end = leftMs > TIMER_MS_MAX ? signal : limited(signal, Math.max(0, leftMs));
  const stop = catalog.events.follow(send);
  if (!end.aborted) await once(end, "abort");
  stop();
  response.end();
};

function eventOf(change: LoggedChange, client: DockerClient): DockerEvent | undefined {
  const { entry, action: Action, network, attributes } = change;
  const details = shownTo(client, entry);
  if (details === undefined) return undefined;
  const { id, name, imageName: image, labels } = details;
  if (network !== undefined) {
    const Attributes = { container: id, name: network, type: networkDriver(details, network) };
    return { Type: "network", Action, Actor: { ID: networkId(network), Attributes } };
  }
  const Actor = { ID: id, Attributes: { ...labels, ...attributes, image, name } };
  // Clients of API versions before 1.22 read these.
  const older = { status: Action, id, from: image };
  return { ...older, Type: "container", Action, Actor };
}
