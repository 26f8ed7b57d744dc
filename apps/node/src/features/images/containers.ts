import { once } from "node:events";
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import type { ContainerChange, PostCommit, RunProgress } from "@flotilla/client";
import { formatReference } from "@flotilla/image/reference";
import { sleep } from "@flotilla/internal";
import type {
  PreparationHook,
  PreparationRequest,
  Prepared,
  PreparedImage,
} from "@flotilla/supervisor";
import { JobError, toJobError } from "../../job-error.js";
import { ONE_OFF_LABEL } from "../../state/runs/launch.js";
import { unitSha256 } from "../../state/units/unit-hash.js";
import { isFromCompose } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { layerTopic } from "./followers.js";
import type { ImageService } from "./image-service.js";
import type { ImageSummary, JobOptions, LayerOwner } from "./jobs.js";
import { idOf } from "./layer-ids.js";
import type { LocalImages } from "./local-images.js";
import { pinnedImages } from "./pins.js";
import { displayName, mayBeInRegistry, parseReference } from "./references.js";
import type { Verifier } from "./trust/verifier.js";

/** The parts that a machine's containers depend on. */
export interface ContainersOptions {
  readonly view: ClusterView;
  readonly machineId: string;
  readonly service: ImageService;
  readonly local: LocalImages;
  readonly verifier: Pick<Verifier, "check">;
  /** Holds the writable layers. */
  readonly directory: string;
  /** What this machine lacks to run containers. */
  readonly missing: readonly string[];
  /** A Docker Engine runs the containers and keeps their changes. */
  readonly inEngine?: boolean;
  /** Resolves once the API relays blobs from other machines. */
  readonly started: Promise<void>;
}

interface SharedFetch {
  readonly done: Promise<void>;
  readonly waiting: Set<PreparationRequest>;
}

/** Pauses between attempts while an image's sources are unreachable, as during a restart. */
const RETRY_MS = [1_000, 2_000, 4_000, 8_000];

/** Unit names can contain characters that overlayfs options cannot. */
const isOneOff = ({ container }: PreparationRequest["model"]): boolean =>
  container?.labels[ONE_OFF_LABEL] !== undefined;

/**
 * The images and writable layers of this machine's containers. A layer is replaced at each start,
 * but that of a Compose or one-off container only if its unit has changed or was created again.
 * After a stop it stays until the unit leaves the machine.
 */
export class Containers {
  readonly #options: ContainersOptions;
  /** Units between preparation and release. */
  readonly #active = new Set<string>();
  /** IDs of the layers on disk, once they have been listed. */
  #layers: Set<string> | undefined;
  #discarding: Promise<unknown> | undefined;
  /** The fetches in progress, by `REFERENCE DIGEST`, with the preparations that wait for each. */
  readonly #fetches = new Map<string, SharedFetch>();

  /** Pipes or a terminal that take the place of the journal for a unit's next start. */
  readonly streams: Map<string, Pick<Prepared, "output" | "input">> = new Map();

  /** Provides a container's root file system before it starts. */
  readonly hook: PreparationHook = {
    name: "image",
    applies: (model) => model.container !== undefined,
    prepare: async (request) => ({
      image: await this.#prepare(request),
      ...this.streams.get(request.name),
    }),
    adopt: async (request) => {
      const { name, signal } = request;
      this.#active.add(name);
      const layer = { container: idOf(name), owner: this.#ownerOf(request) };
      return { image: await this.#options.service.run("adopt", layer, { signal }) };
    },
    release: async (name) => void this.#active.delete(name),
  };

  constructor(options: ContainersOptions) {
    this.#options = options;
  }

  /** Returns the upper directory of a unit's writable layer. */
  layerOf(unit: string): string {
    return join(this.#options.directory, idOf(unit), "upper");
  }

  async changes(unit: string, options: JobOptions): Promise<ContainerChange[]> {
    this.#checkOwnLayers("diff");
    return this.#options.service.run("changes", { container: idOf(unit) }, options);
  }

  async commit(
    unit: string,
    { message, author }: PostCommit,
    options: JobOptions,
  ): Promise<ImageSummary> {
    this.#checkOwnLayers("commit");
    return this.#options.service.run("commit", { container: idOf(unit), message, author }, options);
  }

  /** Deletes the layers of units that are no longer loaded on this machine. */
  async sweep(loadedUnits: () => readonly string[]): Promise<void> {
    if (this.#layers === undefined) {
      const found = await readdir(this.#options.directory).catch(() => []);
      this.#layers = new Set([...found, ...[...this.#active].map(idOf)]);
    }
    const { view, machineId } = this.#options;
    if (this.#layers.size === 0) return void view.include("layers", []);
    // After a restart, the agent may not have loaded every unit yet.
    const scheduled = [...view.schedule].flatMap(([name, { value }]) =>
      value.machine === machineId ? name : [],
    );
    const kept = new Set([...scheduled, ...this.#active].map(idOf));
    // Listing the loaded units is costly, and needless while they are all scheduled here.
    const hasOthers = [...this.#layers].some((id) => !kept.has(id));
    for (const name of hasOthers ? loadedUnits() : []) kept.add(idOf(name));
    const unused = [...this.#layers].filter((id) => !kept.has(id));
    if (!view.include("layers", unused.map(layerTopic)) || unused.length === 0) return;
    if (!view.canReadAll()) return;
    // A Compose container that has no machine, as after a reboot or a finished job, may return.
    for (const [name, { value }] of view.units) {
      if (!view.schedule.has(name) && isFromCompose(value.content)) kept.add(idOf(name));
    }
    const containers = unused.filter((id) => !kept.has(id));
    if (containers.length === 0) return;
    const discarding = this.#options.service.run("discard", { containers }).then(() => {
      for (const id of containers) this.#layers?.delete(id);
    });
    this.#discarding = discarding.catch(() => undefined);
    await discarding;
  }

  /** Undefined for a container that starts with a fresh layer each time. */
  #ownerOf({ name, model, content }: PreparationRequest): LayerOwner | undefined {
    const { view, inEngine } = this.#options;
    if (inEngine || !(isFromCompose(content) || isOneOff(model))) return undefined;
    const file = unitSha256(content);
    return { file, created: view.units.get(name)?.createRevision };
  }

  #checkOwnLayers(verb: string): void {
    if (!this.#options.inEngine) return;
    const message = `cannot ${verb} a container that runs in a Docker Engine`;
    throw new JobError("unsupported", message, `use docker ${verb} on its machine`);
  }

  /** Verifies and fetches a container's image, and returns its digest. No writable layer changes. */
  async fetch(request: PreparationRequest): Promise<string> {
    const { model, content } = request;
    const { view, local, missing, started } = this.#options;
    if (missing.length > 0) {
      throw new JobError(
        "unsupported",
        `this machine cannot run containers: ${missing.join("; ")}`,
      );
    }
    const parsed = parseReference(model.container?.image ?? "");
    const reference = formatReference(parsed);
    // A unit that was written straight to the store has no pin.
    const digest =
      pinnedImages(content).get(reference) ??
      parsed.digest ??
      view.records.imageTag.get(reference)?.value.digest;
    if (digest === undefined) {
      const message = `Flotilla has no image ${displayName(reference)}: pull it, or submit the unit again`;
      throw new JobError("not-found", message);
    }
    await this.#options.verifier.check({ reference, digest });
    await started;
    await this.#fetchOnce(digest, reference, request);
    // The container does not have to wait for the store. The next start repeats this.
    local.announce(digest).catch(() => undefined);
    return digest;
  }

  async #prepare(request: PreparationRequest): Promise<PreparedImage> {
    const { name, model, signal } = request;
    const { service } = this.#options;
    this.#active.add(name);
    const digest = await this.fetch(request);
    await this.#discarding;
    this.#layers?.add(idOf(name));
    const owner = this.#ownerOf(request);
    // A copy is no start, so it must not replace the layer that the last run left.
    if (request.filesOnly && owner === undefined && !this.#options.inEngine) {
      const left = await service
        .run("adopt", { container: idOf(name), owner }, { signal })
        .catch((error: unknown) => {
          if (toJobError(error).code !== "not-found") throw error;
        });
      if (left !== undefined) return left;
    }
    const image = await service.run(
      "prepare",
      { container: idOf(name), digest, owner },
      { signal },
    );
    // A sync would slow down every one-off command.
    return { ...image, isDurable: owner !== undefined && !isOneOff(model) };
  }

  /** Containers that start together share the first one's fetch, unless that fails or is aborted. */
  async #fetchOnce(digest: string, reference: string, request: PreparationRequest): Promise<void> {
    const key = `${reference} ${digest}`;
    const shared = this.#fetches.get(key);
    if (shared !== undefined) {
      request.signal.throwIfAborted();
      shared.waiting.add(request);
      const aborted = once(request.signal, "abort").then(() => request.signal.throwIfAborted());
      return Promise.race([shared.done, aborted]).catch(() => {
        request.signal.throwIfAborted();
        return this.#fetch(digest, reference, request);
      });
    }
    const waiting = new Set([request]);
    const progress = (text: string): void => {
      for (const each of waiting) each.progress(text);
    };
    const done = this.#fetch(digest, reference, { ...request, progress });
    this.#fetches.set(key, { done, waiting });
    await done.finally(() => this.#fetches.delete(key));
  }

  async #fetch(digest: string, reference: string, request: PreparationRequest): Promise<void> {
    const { signal, progress, model } = request;
    const name = displayName(reference);
    const mayPull = model.container?.pull !== "never" && mayBeInRegistry(reference);
    const options = {
      reference: mayPull ? reference : undefined,
      signal,
      onProgress: percentage((percent) => progress(`pulling ${name}: ${percent}%`)),
    };
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.#options.local.fetch(digest, options);
      } catch (error) {
        signal.throwIfAborted();
        const { code, message, hint } = toJobError(error);
        const pauseMs = code === "unavailable" ? RETRY_MS[attempt] : undefined;
        const text = `cannot pull ${name}: ${message}`;
        if (pauseMs === undefined) throw new JobError(code, text, hint);
        progress(`${text}; retrying`);
        await sleep(pauseMs, signal);
      }
    }
  }
}

/** Returns a progress listener that reports the downloaded share of all layers. */
function percentage(report: (percent: number) => void): (event: RunProgress) => void {
  const layers = new Map<string, { readonly current: number; readonly total: number }>();
  let percent = 0;
  return (event) => {
    if (event.type !== "layer" || event.status === "exists") return;
    const { digest, status, current, total } = event;
    // A layer counts its bytes again when it is unpacked, and when its download is retried.
    const most = Math.max(layers.get(digest)?.current ?? 0, current);
    layers.set(digest, { current: status === "done" ? total : most, total });
    const sum = (field: "current" | "total"): number =>
      [...layers.values()].reduce((bytes, layer) => bytes + layer[field], 0);
    percent = Math.max(percent, Math.floor((100 * sum("current")) / Math.max(1, sum("total"))));
    report(percent);
  };
}
