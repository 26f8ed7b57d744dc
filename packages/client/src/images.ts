import type { IncomingMessage } from "node:http";
import type { AutoUpdateSettings } from "./api/auto-update.js";
import { SILENCE_MS } from "./api/heartbeat.js";
import type {
  BuildSettings,
  ContainerChange,
  DiffQuery,
  ImageDetail,
  ImageFailure,
  ImageHistoryEntry,
  ImageInfo,
  ImageProgress,
  ImageRemoval,
  PostAci,
  PostBuild,
  PostCommit,
  PostPrune,
  PostPull,
  PostPush,
  PostRun,
  PostTag,
  ProjectImageQuery,
  RegistryCa,
  RegistryCredentials,
  RunProgress,
  RunResult,
} from "./api/images.js";
import type { Route } from "./api/routes.js";
import { type CallOptions, call } from "./call.js";
import type { Connection, Request } from "./connection.js";
import { ClientError } from "./errors.js";
import { followRun } from "./follow-run.js";
import { readLines } from "./lines.js";
import { repeatIfInterrupted } from "./outages.js";
import { pathOf } from "./path.js";

/** Options of calls that report progress. */
export interface ProgressOptions<E = ImageProgress> extends CallOptions {
  /** Reading pauses until a returned promise settles. */
  readonly onProgress?: ((event: E) => void | Promise<void>) | undefined;
}

/** Time limit for responses that wait for a registry or another machine, in milliseconds. */
const SLOW_MS = 120_000;
/** An export may first have to fetch its images. */
const EXPORT_MS = 3_600_000;

/**
 * Calls for container images. Those that add an image resolve once two machines hold it.
 *
 * @example
 * ```ts
 * const [image] = await cluster.images.load(createReadStream("web.tar"));
 * await cluster.images.tag({ source: image.digest, target: "web:stable" });
 * ```
 */
export class ImageClient {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  /** Lists the cluster's images, newest first. */
  list({ project, ...options }: CallOptions & ProjectImageQuery = {}): Promise<ImageInfo[]> {
    return call(this.#connection, "GET /flotilla/v1/images", { ...options, query: { project } });
  }

  /** Returns an image by tag, digest or digest prefix. Rejects with `not-found`. */
  inspect(reference: string, options?: CallOptions): Promise<ImageDetail> {
    const input = { ...options, parameters: { reference }, timeoutMs: SLOW_MS };
    return call(this.#connection, "GET /flotilla/v1/images/:reference", input);
  }

  /** Lists an image's build steps, newest first. */
  history(reference: string, options?: CallOptions): Promise<ImageHistoryEntry[]> {
    const input = { ...options, parameters: { reference }, timeoutMs: SLOW_MS };
    return call(this.#connection, "GET /flotilla/v1/images/:reference/history", input);
  }

  /** Creates or moves a tag. With `project`, no other project's images change. */
  tag(
    body: PostTag,
    { project, ...options }: CallOptions & ProjectImageQuery = {},
  ): Promise<ImageInfo> {
    const input = { ...options, body, query: { project } };
    return call(this.#connection, "POST /flotilla/v1/images/tag", input);
  }

  /** Copies an image from a registry to the cluster. */
  pull(body: PostPull, options?: ProgressOptions & ProjectImageQuery): Promise<ImageInfo[]> {
    const attempt = (): Promise<ImageInfo[]> =>
      this.#follow("POST /flotilla/v1/images/pull", { body }, options);
    return repeatIfInterrupted(attempt, options);
  }

  /** Copies an image to a registry. The result has the digest that the registry knows it by. */
  push(body: PostPush, options?: ProgressOptions & ProjectImageQuery): Promise<ImageInfo[]> {
    return this.#follow("POST /flotilla/v1/images/push", { body }, options);
  }

  /** Builds an image. `context` is a tar of the build context. */
  build(
    body: PostBuild,
    context: AsyncIterable<Uint8Array>,
    options?: ProgressOptions & ProjectImageQuery,
  ): Promise<ImageInfo[]> {
    return this.#follow("POST /flotilla/v1/images/build", { body, upload: context }, options);
  }

  /** Returns the cluster's defaults for builds. */
  buildSettings(options?: CallOptions): Promise<BuildSettings> {
    return call(this.#connection, "GET /flotilla/v1/build-settings", options);
  }

  /** Replaces the cluster's defaults for builds. */
  async setBuildSettings(body: BuildSettings, options?: CallOptions): Promise<void> {
    await call(this.#connection, "PUT /flotilla/v1/build-settings", { ...options, body });
  }

  /** Returns the cluster's setting for automatic image updates. */
  autoUpdate(options?: CallOptions): Promise<AutoUpdateSettings> {
    return call(this.#connection, "GET /flotilla/v1/auto-update", options);
  }

  /** Replaces the cluster's setting for automatic image updates. */
  async setAutoUpdate(body: AutoUpdateSettings, options?: CallOptions): Promise<void> {
    await call(this.#connection, "PUT /flotilla/v1/auto-update", { ...options, body });
  }

  /** Imports an OCI layout archive or a Docker archive. */
  load(archive: AsyncIterable<Uint8Array>, options?: ProgressOptions): Promise<ImageInfo[]> {
    return this.#follow("POST /flotilla/v1/images/load", { upload: archive }, options);
  }

  /** Exports images as a tar. The stream fails if the archive is incomplete. */
  save(images: readonly string[], { signal }: CallOptions = {}): Promise<IncomingMessage> {
    const path = pathOf("GET /flotilla/v1/image-archive", {}, { images: images.join(",") });
    return this.#connection.open({ method: "GET", path, signal, timeoutMs: EXPORT_MS });
  }

  /** Imports an App Container image with its dependencies. Rejects with `untrusted`. */
  loadAci(
    body: PostAci,
    archive: AsyncIterable<Uint8Array>,
    options?: ProgressOptions,
  ): Promise<ImageInfo[]> {
    return this.#follow("POST /flotilla/v1/aci", { body, upload: archive }, options);
  }

  /** Exports a tag as an App Container image. The stream fails if the archive is incomplete. */
  saveAci(image: string, { signal }: CallOptions = {}): Promise<IncomingMessage> {
    const path = pathOf("GET /flotilla/v1/aci", {}, { image });
    return this.#connection.open({ method: "GET", path, signal, timeoutMs: EXPORT_MS });
  }

  /** Removes a tag, and the image if it has no other. Rejects with `in-use`. */
  remove(reference: string, options?: ProgressOptions): Promise<ImageRemoval> {
    const route = "DELETE /flotilla/v1/images/:reference";
    return this.#follow(route, { parameters: { reference } }, options);
  }

  /** Removes unused images from all machines. */
  prune(body: PostPrune = {}, options?: ProgressOptions): Promise<ImageRemoval> {
    return this.#follow("POST /flotilla/v1/images/prune", { body }, options);
  }

  /** Checks a login with the registry and stores it in the cluster. */
  async login(registry: string, body: RegistryCredentials, options?: CallOptions): Promise<void> {
    const input = { ...options, parameters: { registry }, body, timeoutMs: SLOW_MS };
    await call(this.#connection, "PUT /flotilla/v1/image-logins/:registry", input);
  }

  /** Has all machines trust a CA for one registry. It replaces that registry's earlier CA. */
  async trustCa(registry: string, body: RegistryCa, options?: CallOptions): Promise<void> {
    const input = { ...options, parameters: { registry }, body, timeoutMs: SLOW_MS };
    await call(this.#connection, "PUT /flotilla/v1/image-logins/:registry/ca", input);
  }

  /** Removes a registry's stored login and CA. Rejects with `not-found`. */
  async logout(registry: string, options?: CallOptions): Promise<void> {
    const input = { ...options, parameters: { registry } };
    await call(this.#connection, "DELETE /flotilla/v1/image-logins/:registry", input);
  }

  /** Lists the paths that a unit's container has changed. */
  diff(
    name: string,
    { machine, ...options }: CallOptions & DiffQuery = {},
  ): Promise<ContainerChange[]> {
    const input = { ...options, parameters: { name }, query: { machine }, timeoutMs: SLOW_MS };
    return call(this.#connection, "GET /flotilla/v1/units/:name/diff", input);
  }

  /** Creates an image from a unit's container. */
  commit(name: string, body: PostCommit, options?: ProgressOptions): Promise<ImageInfo[]> {
    const route = "POST /flotilla/v1/units/:name/commit";
    return this.#follow(route, { parameters: { name }, body }, options);
  }

  /** Runs a container once. Its output arrives as progress, and aborting the call stops it. */
  run(body: PostRun, options?: ProgressOptions<RunProgress>): Promise<RunResult> {
    return followRun(body, options, {
      start: (given) => this.#follow("POST /flotilla/v1/run", { body }, given),
      reattach: (name, position, given) =>
        this.#follow(
          "POST /flotilla/v1/units/:name/reattach",
          { parameters: { name }, body: position },
          given,
        ),
    });
  }

  async #follow<T, E>(
    route: Route,
    input: Pick<Request, "body" | "upload"> & { parameters?: Record<string, string> },
    { signal, onProgress, project, deployment }: ProgressOptions<E> & ProjectImageQuery = {},
  ): Promise<T> {
    const { parameters, ...content } = input;
    const method = route.slice(0, route.indexOf(" "));
    const path = pathOf(route, parameters, { project, deployment });
    const response = await this.#connection.open({ method, path, signal, ...content });
    return readOutcome(response, onProgress);
  }
}

/** Reads a stream of image events and returns the result in its last line. Rejects with ClientError. */
export async function readOutcome<T, E = ImageProgress>(
  response: IncomingMessage,
  onProgress?: ProgressOptions<E>["onProgress"],
): Promise<T> {
  for await (const line of readLines(response, { silenceMs: SILENCE_MS })) {
    if (line === "") continue;
    const event = JSON.parse(line) as ImageProgress | ImageFailure | { type: "done"; result: T };
    if (event.type === "done") return event.result;
    if (event.type === "error") {
      const { code, message, hint, diagnostics = [], consequences = [] } = event.error;
      throw new ClientError(code, message, { hint, details: diagnostics, consequences });
    }
    await onProgress?.(event as E);
  }
  throw new ClientError("unreachable", "the connection closed before the operation finished", {
    reason: "connection-lost",
  });
}
