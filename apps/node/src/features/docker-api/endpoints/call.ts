import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import type { Client } from "@flotilla/client";
import { matchContainers } from "@flotilla/client/internal/docker";
import type { FeatureContext, RunningParts } from "../../feature.js";
import type { Ownership } from "../../projects/index.js";
import { type DockerClient, shownTo } from "../access/clients.js";
import { apiFor } from "../access/deputy.js";
import type { VariableSource } from "../access/variables.js";
import type { RefusedCall } from "../refusals.js";
import type { Catalog } from "../view/catalog.js";
import type { Entry } from "../view/entries.js";
import type { Runtimes } from "../view/runtimes.js";
import type { UsageSampler } from "../view/usage.js";
import type { Execs } from "./execs.js";
import type { Submissions } from "./submissions.js";

/** The newest version of Docker's API whose fields are served. Every version in a path is accepted. */
export const API_VERSION = "1.51";

/** The parts of the daemon that the endpoints use. */
export interface Backend
  extends VariableSource,
    Pick<
      FeatureContext,
      "config" | "directory" | "member" | "view" | "models" | "peers" | "machineId"
    > {
  readonly ownership: Ownership;
  readonly units: Pick<RunningParts["units"], "probesOf">;
  readonly runtimes: Promise<Runtimes>;
  readonly sampler: UsageSampler;
}

/** A request on one socket. */
export interface DockerCall {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The connection, if the client has asked to upgrade it. */
  readonly upgraded: Duplex | undefined;
  readonly query: URLSearchParams;
  /** The name or ID in the path. */
  readonly name: string;
  /** The minor number of the API version in the path. */
  readonly minor: number;
  /** Aborts when the client goes away. */
  readonly signal: AbortSignal;
  readonly client: DockerClient;
  readonly backend: Backend;
  readonly catalog: Catalog;
  readonly submissions: Submissions;
  /** All containers by ID. Use {@link visible} and {@link findContainer}, which apply the client's scope. */
  readonly entries: ReadonlyMap<string, Entry>;
  readonly execs: Execs;
}

/** Answers a request, or rejects with the error to send. */
export type Endpoint = (call: DockerCall) => Promise<void> | void;

/** An error with Docker's status for it. Clients match some of Docker's messages. */
export class DockerError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** The error for a call that Docker would have served. It also becomes a finding. */
export class Refusal extends DockerError {
  readonly call: RefusedCall;

  constructor(call: RefusedCall, status = 403) {
    super(status, `${call.message}; ${call.hint}`);
    this.call = call;
  }
}

/** Sends a JSON body. */
export function reply(response: ServerResponse, body: unknown, status = 200): void {
  replyWith(response, JSON.stringify(body), status);
}

/** Sends a body that is JSON already. */
export function replyWith(response: ServerResponse, json: string, status = 200): void {
  const text = `${json}\n`;
  const length = Buffer.byteLength(text);
  response.writeHead(status, { "Content-Type": "application/json", "Content-Length": length });
  response.end(text);
}

/** Reads a boolean parameter as Docker does. */
export function flag({ query }: Pick<DockerCall, "query">, name: string, usual = false): boolean {
  const value = query.get(name)?.trim().toLowerCase();
  return value === undefined ? usual : !["", "0", "no", "false", "none"].includes(value);
}

/** Reads a parameter of the form `SECONDS[.NANOSECONDS]`, in nanoseconds. 0 counts as absent. */
export function timeOf({ query }: DockerCall, name: string): bigint | undefined {
  const text = query.get(name) || "0";
  const [, seconds, fraction = ""] = /^(-?\d{1,18})(?:\.(\d+))?$/.exec(text) ?? [];
  if (seconds === undefined) {
    throw new DockerError(400, `invalid value for "${name}": expected seconds since the epoch`);
  }
  const time = BigInt(seconds + fraction.padEnd(9, "0").slice(0, 9));
  return time > 0n ? time : undefined;
}

function shown(client: DockerClient, entry: Entry | undefined): Entry | undefined {
  const details = entry && shownTo(client, entry);
  return details && (details === entry.details ? entry : { ...entry, details });
}

/** Returns the containers that the client sees, newest first. */
export function visible({ client, entries }: DockerCall): Entry[] {
  return [...entries.values()].flatMap((entry) => shown(client, entry) ?? []);
}

/** Returns the container that a name or ID stands for. */
export function findContainer(call: DockerCall, name: string = call.name): Entry {
  const { client, entries } = call;
  const byId = shown(client, entries.get(name));
  if (byId !== undefined) return byId;
  const all = visible(call);
  // Under Docker, a container's host name is the start of its ID, and programs inspect it.
  const { unit, hostName } = client.container ?? {};
  const own = all.filter(({ details }) => name === hostName && details.unit.name === unit);
  const details = all.map((entry) => entry.details);
  const matches = new Set(matchContainers(details, name));
  const named = all.filter((entry) => matches.has(entry.details));
  const [found, another] = named.length > 0 ? named : own;
  if (found === undefined) throw new DockerError(404, `No such container: ${name}`);
  if (another !== undefined)
    throw new DockerError(400, `multiple containers match ${name}; use an ID`);
  return found;
}

/** Returns a running container, and its machine. */
export function findRunning(
  call: DockerCall,
  name: string = call.name,
): Entry & { machine: string } {
  const entry = findContainer(call, name);
  const { machine, details } = entry;
  if (details.dockerState === "running" && machine !== undefined) return { ...entry, machine };
  throw new DockerError(409, `container ${details.id} is not running`);
}

/** Returns Flotilla's API for a request that writes nothing, about one container or none. */
export function readingApi({ client, backend }: DockerCall, entry?: Entry): Client {
  return apiFor(client, entry === undefined || entry.machine === backend.machineId, backend);
}
