import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { ClientError } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { describeError } from "../../../api/http-errors.js";
import type { FeatureContext } from "../../feature.js";
import type { DockerClient } from "../access/clients.js";
import type { Refusals, RefusedCall } from "../refusals.js";
import { CONNECTIONS_MAX } from "../sockets/files.js";
import { Catalog, type CatalogOptions } from "../view/catalog.js";
import type { Entry } from "../view/entries.js";
import { findRuntimes } from "../view/runtimes.js";
import { UsageSampler } from "../view/usage.js";
import { API_VERSION, type Backend, DockerError, type Endpoint, Refusal, reply } from "./call.js";
import { Execs } from "./execs.js";
import { Submissions } from "./submissions.js";
import { ping } from "./system.js";
import { endpointFor } from "./table.js";

/** The catalog is dropped after this long without a request, in milliseconds. */
const IDLE_MS = 10 * 60_000;

const HEADERS = new Map([
  ["Api-Version", API_VERSION],
  ["Docker-Experimental", "false"],
  ["Ostype", "linux"],
  ["Server", "Flotilla"],
]);

interface DockerApiOptions extends CatalogOptions, Pick<Backend, "secrets"> {
  readonly refusals: Pick<Refusals, "note">;
}

/** A request as a server has received it. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly upgraded?: Duplex;
  /** Aborts when the client goes away. */
  readonly signal: AbortSignal;
  /** Returns the caller on the request's socket. The function stands for that socket. */
  readonly caller: () => DockerClient;
  /** Answers in place of the endpoint for the request's path, for the container or volume `name`. */
  readonly target?: readonly [Endpoint, name: string];
  /** Replaces the containers that the endpoint sees. */
  readonly narrow?: (entries: ReadonlyMap<string, Entry>) => ReadonlyMap<string, Entry>;
}

/** Answers the requests of all of a machine's Docker sockets. */
export class DockerApi {
  readonly #options: DockerApiOptions;
  readonly #backend: Backend;
  readonly #execs = new WeakMap<Exchange["caller"], Execs>();
  /** The requests of each socket that are in progress. A change outlives its connection. */
  readonly #open = new WeakMap<Exchange["caller"], number>();
  readonly #submissions = new Submissions();
  #catalog: Catalog | undefined;
  #requests = 0;
  #idle: NodeJS.Timeout | undefined;

  constructor(context: FeatureContext, options: DockerApiOptions) {
    this.#options = options;

    const { config, directory, member, view, models, peers, machineId } = context;
    const { ownership, secrets, units } = options;
    const sampler = new UsageSampler(context, units.supervisor);
    this.#backend = {
      config,
      directory,
      member,
      view,
      models,
      peers,
      machineId,
      ownership,
      secrets,
      units,
      runtimes: findRuntimes(config),
      sampler,
    };
  }

  /** Never rejects. */
  async handle(exchange: Exchange): Promise<void> {
    const { response, caller } = exchange;
    for (const [name, value] of HEADERS) response.setHeader(name, value);
    this.#requests++;
    const open = this.#count(caller, 1);
    try {
      if (open > CONNECTIONS_MAX) throw new DockerError(429, "too many requests are in progress");
      await this.#answer(exchange);
    } catch (error) {
      const [status, message] = describe(error);
      const refused = refusedCall(error, status);
      if (refused !== undefined) this.#options.refusals.note(caller(), refused);
      if (response.headersSent) response.destroy();
      else reply(response, { message }, status);
    } finally {
      this.#requests--;
      this.#count(caller, -1);
      this.#idle ??= setTimeout(() => this.#requests === 0 && this.close(), IDLE_MS).unref();
      this.#idle.refresh();
    }
  }

  close(): void {
    this.#catalog?.close();
    this.#catalog = undefined;
  }

  #count(caller: Exchange["caller"], change: number): number {
    const open = (this.#open.get(caller) ?? 0) + change;
    this.#open.set(caller, open);
    return open;
  }

  async #answer(exchange: Exchange): Promise<void> {
    const { request, response, upgraded, signal, caller, target, narrow } = exchange;
    const { minor, path, search } = partsOf(request);
    if (path === "/_ping") return ping({ response });
    const [endpoint, name] = target ?? endpointFor(`${request.method} ${path}`, caller());
    this.#catalog ??= new Catalog(this.#options);
    const catalog = this.#catalog;
    const all = await catalog.read();
    const entries = narrow?.(all) ?? all;
    const execs = this.#execs.getOrInsertComputed(caller, () => new Execs());
    await endpoint({
      request,
      response,
      upgraded,
      signal,
      catalog,
      entries,
      execs,
      submissions: this.#submissions,
      name: decodeURIComponent(name),
      query: new URLSearchParams(search),
      minor,
      client: caller(),
      backend: this.#backend,
    });
  }
}

/** Splits a request's URL. `minor` is the minor number of the API version, which `path` lacks. */
export function partsOf({ url = "" }: IncomingMessage): {
  minor: number;
  path: string;
  search: string;
} {
  const [, minor, path = "", search = ""] = /^(?:\/v\d+\.(\d+))?([^?]*)\??(.*)$/s.exec(url) ?? [];
  return { minor: Number(minor ?? Infinity), path, search };
}

/** Describes an error that Docker would not have had. The cluster's access rules also cause some. */
function refusedCall(error: unknown, status: number): RefusedCall | undefined {
  if (error instanceof Refusal) return error.call;
  if (status !== 403) return undefined;
  const hint =
    (ClientError.is(error) && error.hint) || "configure the program not to make this call";
  return { kind: "unsupported", message: messageOf(error), hint };
}

/** Docker's errors have only a message, so it includes the hint. */
export function describe(error: unknown): [status: number, message: string] {
  if (error instanceof DockerError) return [error.status, error.message];
  if (error instanceof URIError) return [400, "the path has an invalid escape"];
  const [status, { error: known }] = ClientError.is(error)
    ? [error.status ?? 502, { error }]
    : describeError(error);
  return [status, known.hint ? `${known.message}; hint: ${known.hint}` : known.message];
}
