import { type IncomingMessage, request } from "node:http";
import { json, text } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { BLOCK_LABEL } from "@flotilla/internal/docker-guard";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";
import { asMemberOf, matchesMember } from "./adopted.js";
import { SILENCE_LIMITS, type SilenceLimits, silenceError, silenceLimitOf } from "./time-limits.js";
import type {
  DockerContainer,
  DockerImage,
  DockerInfo,
  DockerNetwork,
  DockerVolume,
} from "./types.js";

const USUAL_SOCKET = "/var/run/docker.sock";
const TIMER_MS_MAX = 2 ** 31 - 1;
/** API 1.51 is the last that has `Config.MacAddress`, and it lacks newer settings such as `Umask`. */
const LAST_API_WITH_MAC = 51;
const REFUSED = "docker-refused";
const NOT_FOUND = "docker-not-found";
/** The error code for a request whose content Docker rejects, whatever its state. */
export const INVALID = "docker-invalid";
const CODES: Readonly<Record<number, string>> = { 400: INVALID, 404: NOT_FOUND };

/** The network with which a move tries addresses. It is fixed, so that a trial removes an interrupted one. */
export const TRIAL_NETWORK = "flotilla-migrate-trial";

/** Marks the config-only networks that hold the former IDs of restored networks. */
export const FORMER_ID_LABEL = "flotilla.former-id";

/** Options of one request. */
export interface DockerRequest {
  readonly query?: Readonly<Record<string, string>>;
  /** A value to send as JSON. */
  readonly body?: unknown;
  /** A tar archive to send instead. */
  readonly archive?: AsyncIterable<Uint8Array>;
  /** The time that Docker waits on purpose, such as for a container to stop. It extends the time limit. */
  readonly graceMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/** Returns the path of Docker's socket. Throws if `DOCKER_HOST` names no unix socket. */
export function dockerSocketOf(environment: Environment): string {
  const host = environment["DOCKER_HOST"];
  if (!host) return USUAL_SOCKET;
  if (host.startsWith("unix://")) return host.slice("unix://".length);
  throw new CliError(`cannot use DOCKER_HOST=${host}: a move reads Docker's files on this server`, {
    hint: "run the command on Docker's server, with DOCKER_HOST unset or set to unix://PATH",
    exitCode: 2,
  });
}

/** A client of the Engine API. Its paths have no version, so each Docker answers in its own. */
export class DockerClient {
  readonly socket: string;
  readonly limits: SilenceLimits;
  /** By ID, the project of each container of `docker run` that moves. It is inspected as a member of that. */
  readonly adopted: Map<string, string> = new Map();
  /** The minor number of Docker's own API version, which each response names. */
  #apiMinor = 0;

  constructor(socket: string, limits: SilenceLimits = SILENCE_LIMITS) {
    this.socket = socket;
    this.limits = limits;
  }

  /**
   * Returns the response, which the caller must read. Rejects for a status of 400 or above. If Docker stays
   * silent for too long, the call or the response fails.
   */
  async stream(
    method: string,
    path: string,
    options: DockerRequest = {},
  ): Promise<IncomingMessage> {
    const response = await this.#send(method, path, options).catch((cause: unknown) => {
      if (cause instanceof CliError) throw cause;
      throw new CliError(`cannot reach Docker at ${this.socket}: ${messageOf(cause)}`, {
        code: "docker-unreachable",
        hint: "start Docker and run the command as root; DOCKER_HOST selects another socket",
        cause,
      });
    });
    this.#apiMinor = Number(/^1\.(\d+)$/.exec(`${response.headers["api-version"]}`)?.[1] ?? 0);
    const status = response.statusCode ?? 500;
    if (status < 400) return response;
    const code = CODES[status] ?? REFUSED;
    throw new CliError(`Docker refused ${method} ${path}: ${await reasonOf(response)}`, { code });
  }

  /** Returns the parsed response. */
  async json<T>(method: string, path: string, options?: DockerRequest): Promise<T> {
    return (await json(await this.stream(method, path, options))) as T;
  }

  /** Waits for the whole response, and discards it. */
  async call(method: string, path: string, options?: DockerRequest): Promise<void> {
    await text(await this.stream(method, path, options));
  }

  info(): Promise<DockerInfo> {
    return this.json("GET", "/info");
  }

  /** Inspects all containers, stopped ones too, that match filters such as `{ label: ["a=b"] }`. */
  async containers(
    filters: Readonly<Record<string, readonly string[]>> = {},
  ): Promise<DockerContainer[]> {
    const query = { all: "1", filters: JSON.stringify(filters) };
    const listed = await this.json<{ Id: string }[]>("GET", "/containers/json", { query });
    const containers: DockerContainer[] = [];
    const { label } = filters;
    const adopted = [...this.adopted].filter(
      ([, project]) => label && matchesMember(project, label),
    );
    for (const id of new Set([...listed.map(({ Id }) => Id), ...adopted.map(([id]) => id)])) {
      const container = await this.container(id);
      if (container) containers.push(container);
    }
    return containers;
  }

  async container(id: string): Promise<DockerContainer | undefined> {
    const found = await this.#inspect(`/containers/${encodeURIComponent(id)}/json`);
    const project = found && this.adopted.get(found.Id);
    return found && project ? asMemberOf(project, found) : found;
  }

  image(reference: string): Promise<DockerImage | undefined> {
    return this.#find(`/images/${encodeURI(reference)}/json`);
  }

  volume(name: string): Promise<DockerVolume | undefined> {
    return this.#find(`/volumes/${encodeURIComponent(name)}`);
  }

  async volumes(): Promise<DockerVolume[]> {
    const { Volumes } = await this.json<{ Volumes: DockerVolume[] | null }>("GET", "/volumes");
    return Volumes ?? [];
  }

  /** Lists the networks, without those of a move that only hold a name. */
  async networks(): Promise<DockerNetwork[]> {
    const all = await this.json<DockerNetwork[]>("GET", "/networks");
    const holdsName = ({ Name, Labels }: DockerNetwork): boolean =>
      Name === TRIAL_NETWORK || [BLOCK_LABEL, FORMER_ID_LABEL].some((label) => Labels?.[label]);
    return all.filter((network) => !holdsName(network));
  }

  /** Asks in two versions if Docker's own no longer tells a chosen MAC address from a generated one. */
  async #inspect(path: string): Promise<DockerContainer | undefined> {
    const found = await this.#find<DockerContainer>(path);
    if (found === undefined || this.#apiMinor <= LAST_API_WITH_MAC) return found;

    // The daemon's `min-api-version` may exclude that version.
    const older = await this.json<DockerContainer>("GET", `/v1.${LAST_API_WITH_MAC}${path}`).catch(
      ifRefused,
    );
    const MacAddress = older?.Config.MacAddress;
    return MacAddress ? { ...found, Config: { ...found.Config, MacAddress } } : found;
  }

  async #find<T>(path: string): Promise<T | undefined> {
    try {
      return await this.json<T>("GET", path);
    } catch (error) {
      if (error instanceof CliError && error.code === NOT_FOUND) return undefined;
      throw error;
    }
  }

  #send(method: string, path: string, options: DockerRequest): Promise<IncomingMessage> {
    const { query, body, archive, graceMs = 0, signal } = options;
    const limitMs = Math.min(silenceLimitOf(method, path, this.limits) + graceMs, TIMER_MS_MAX);
    return new Promise((resolve, reject) => {
      const outgoing = request({
        socketPath: this.socket,
        method,
        path: query ? `${path}?${new URLSearchParams(query)}` : path,
        headers: { "content-type": archive ? "application/x-tar" : "application/json" },
        agent: false,
        timeout: limitMs,
        signal,
      });
      let response: IncomingMessage | undefined;
      outgoing.on("error", reject).on("response", (incoming) => {
        response = incoming;
        resolve(incoming);
      });
      outgoing.on("timeout", () => {
        (response ?? outgoing).destroy(silenceError(`${method} ${path}`, limitMs));
      });
      if (archive) pipeline(archive, outgoing).catch(reject);
      else outgoing.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }
}

/** Turns Docker's refusal into undefined. Rethrows any other error, such as an outage. */
export function ifRefused(error: unknown): undefined {
  const refusals = [REFUSED, INVALID, NOT_FOUND];
  if (error instanceof CliError && refusals.includes(error.code)) return undefined;
  throw error;
}

async function reasonOf(response: IncomingMessage): Promise<string> {
  const body = await text(response);
  try {
    return (JSON.parse(body) as { message?: string }).message ?? body;
  } catch {
    return body.trim();
  }
}
