// Observes containers through Docker's API, as a proxy, a dashboard or a log collector does.
import { once } from "node:events";
import { existsSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { rangeOf } from "./addresses.js";
import type { Facts } from "./facts.js";
import { type Running, variableIn } from "./processes.js";

const REQUEST_MS = 60_000;
const FRAME_HEADER_BYTES = 8;

type Bindings = Record<string, { HostIp: string; HostPort: string }[] | null> | null;

/** The compared part of a container's inspection. */
export interface Inspected {
  readonly Id: string;
  readonly Name: string;
  readonly RestartCount: number;
  readonly State: { Status: string; ExitCode: number; Health?: { Status: string } };
  readonly Config: { Image: string; Env?: string[]; Labels: Record<string, string> };
  readonly HostConfig: { RestartPolicy?: { Name: string } };
  readonly Mounts: { Type: string; Destination: string; RW: boolean }[];
  readonly NetworkSettings: { Ports: Bindings; Networks: Record<string, { IPAddress: string }> };
}

/** Sends a GET, or a POST if there is a body. */
async function call(socketPath: string, path: string, body?: object): Promise<IncomingMessage> {
  const sent = request({
    socketPath,
    path,
    method: body ? "POST" : "GET",
    headers: { "content-type": "application/json" },
    signal: AbortSignal.timeout(REQUEST_MS),
  });
  const [response] = await once(sent.end(JSON.stringify(body)), "response");
  // A later failure also ends the response, whose reader reports it.
  sent.on("error", () => {});
  return response;
}

async function getJson<T>(socket: string, path: string): Promise<T> {
  const response = await call(socket, path);
  const body = String(await buffer(response));
  if (response.statusCode !== 200) throw new Error(`GET ${path}: ${response.statusCode} ${body}`);
  return JSON.parse(body);
}

/** Inspects all containers, including the stopped ones. */
export async function inspectAll(socket: string): Promise<Inspected[]> {
  const listed = await getJson<{ Id: string }[]>(socket, "/containers/json?all=1");
  return Promise.all(listed.map(({ Id }) => getJson<Inspected>(socket, `/containers/${Id}/json`)));
}

async function logOf(socket: string, id: string): Promise<string> {
  const response = await call(socket, `/containers/${id}/logs?stdout=1&stderr=1`);
  let frames = await buffer(response);
  if (response.statusCode !== 200) return `(status ${response.statusCode})`;

  let text = "";
  while (frames.length > 0) {
    const end = FRAME_HEADER_BYTES + frames.readUInt32BE(4);
    text += frames.subarray(FRAME_HEADER_BYTES, end);
    frames = frames.subarray(end);
  }
  return text;
}

const list = (items: readonly string[]): string => items.toSorted().join(", ");

function runningAspects({ State, NetworkSettings, RestartCount }: Inspected): Facts[string] {
  const networks = Object.entries(NetworkSettings.Networks);
  const ports = Object.entries(NetworkSettings.Ports ?? {}).flatMap(([port, bindings]) =>
    (bindings ?? []).map(({ HostIp, HostPort }) => `${HostIp}:${HostPort}->${port}`),
  );
  return {
    // Whether the first check has run yet depends on the machine's speed.
    "socket health": State.Health?.Status.replace(/^(starting|healthy)$/, "not failing") ?? "none",
    "socket restart count": String(RestartCount),
    "socket ports": list(ports),
    "socket networks": list(
      networks.map(([name, { IPAddress }]) => `${name} ${rangeOf(IPAddress)}`),
    ),
  };
}

/** Describes the containers as the machine's socket does. `known` has the IDs that earlier steps have seen. */
export async function socketFacts(
  socket: string,
  containers: readonly Inspected[],
  known: ReadonlySet<string>,
): Promise<Facts> {
  const facts: Facts = {};
  for (const container of containers) {
    const { Id, Name, State, Config, HostConfig, Mounts } = container;
    const labels = ["com.docker.compose.project", "com.docker.compose.service", "rule"];
    facts[Name.slice(1)] = {
      "socket state": State.Status,
      "socket ID": known.has(Id) ? "kept" : "new",
      "socket image": Config.Image,
      "socket variable": variableIn(Config.Env ?? [], "VERSION"),
      "socket labels": list(labels.flatMap((label) => Config.Labels[label] ?? [])),
      "socket restart policy": HostConfig.RestartPolicy?.Name ?? "(absent)",
      "socket mounts": list(
        Mounts.map(({ Type, Destination, RW }) => `${Type} ${Destination} ${RW ? "rw" : "ro"}`),
      ),
      "socket log": await logOf(socket, Id),
      ...(State.Status === "exited" && { "socket exit code": String(State.ExitCode) }),
      ...(State.Status === "running" && runningAspects(container)),
    };
  }
  return facts;
}

/** Describes what the containers that mount the socket can see and do through it. */
export async function mountedSocketFacts(running: readonly Running[]): Promise<Facts> {
  const facts: Facts = {};
  for (const { name, path } of running) {
    const socket = join(path, "root/docker.sock");
    if (!existsSync(socket)) continue;

    const exec = await call(socket, `/containers/${name}/exec`, { Cmd: ["true"] });
    await buffer(exec);
    facts[name] = { "exec through its socket": String(exec.statusCode) };
    for (const { Name, Config, State } of await inspectAll(socket)) {
      if (State.Status !== "running") continue;
      const value = variableIn(Config.Env ?? [], "ACCESS");
      facts[`${name} inspects ${Name.slice(1)}`] = { "variable of env_file": value };
    }
  }
  return facts;
}
