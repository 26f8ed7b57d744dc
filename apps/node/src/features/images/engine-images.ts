import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { KnownFinding } from "@flotilla/client";
import { ContainerError, type DockerEngine } from "@flotilla/container";
import { messageOf, sleep } from "@flotilla/internal";
import type { PreparationHook, PreparationRequest } from "@flotilla/supervisor";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { JobError } from "../../job-error.js";
import { limited } from "../../limited.js";
import { lackingInEngine } from "../../state/capabilities/docker-engine.js";
import type { ImageService } from "./image-service.js";
import type { LocalImages } from "./local-images.js";

/** The parts that the images in a Docker Engine depend on. */
export interface EngineImagesOptions {
  readonly engine: DockerEngine;
  readonly service: ImageService;
  readonly local: LocalImages;
  readonly log: Logger;
}

const HINT = "start Docker or Podman's service as root, or correct --docker-engine";
/** Pauses between attempts while the engine is unreachable, as after a boot. */
const RETRY_MS = [1_000, 2_000, 4_000, 8_000];
const CALL_MS = 30_000;
/** Less than the time that a doctor check has. */
const DOCTOR_MS = 2_500;
const LOAD_MS = 3_600_000;
/** The pause after images could not be removed. */
const PRUNE_RETRY_MS = 60_000;

/** Copies images from this machine's store into a Docker Engine, which therefore never pulls. */
export class EngineImages {
  readonly #options: EngineImagesOptions;
  /** The manifest digests that are in the engine, once it has listed them. */
  #loaded: Set<string> | undefined;
  readonly #loading = new Map<string, Promise<unknown>>();
  #pruneAt = 0;

  constructor(options: EngineImagesOptions) {
    this.#options = options;
  }

  /** Extends the hook that fetches and verifies a unit's image. */
  around(hook: PreparationHook): PreparationHook {
    return {
      ...hook,
      prepare: async (request) => {
        const lacking = lackingInEngine(request.model).join(", ");
        if (lacking !== "") {
          const message = `the unit needs capabilities that a Docker Engine lacks: ${lacking}`;
          throw new JobError("unsupported", message);
        }
        await this.#awaitEngine(request);
        const prepared = await hook.prepare(request);
        if (prepared?.image === undefined) return prepared;
        const engineImage = await this.#inTurn(prepared.image.digest, request);
        return { ...prepared, image: { ...prepared.image, engineImage } };
      },
    };
  }

  /** Loads an image of this machine's store into the engine, ahead of a start. */
  async load(digest: string, request: PreparationRequest): Promise<void> {
    await this.#awaitEngine(request);
    await this.#inTurn(digest, request);
  }

  /** Removes the images that this machine's store no longer has. It never rejects. */
  async prune(): Promise<void> {
    const { engine, local, log } = this.#options;
    if (performance.now() < this.#pruneAt) return;
    let pauseMs = 0;
    this.#pruneAt = Number.POSITIVE_INFINITY;
    const task = backgroundTask(log, "remove images from the Docker Engine");
    const postpone = (error: unknown): void => {
      pauseMs = PRUNE_RETRY_MS;
      task.failed(error);
    };
    this.#loaded ??= await engine.images().then(
      (digests) => new Set(digests),
      (error) => void postpone(error),
    );
    for (const digest of this.#loaded ?? []) {
      if (existsSync(local.blobPath(digest))) continue;
      await engine.removeImage(digest).then(() => this.#loaded?.delete(digest), postpone);
    }
    if (pauseMs === 0) task.succeeded();
    this.#pruneAt = performance.now() + pauseMs;
  }

  /** Reports an engine that cannot be used. */
  async findings(where: string, signal: AbortSignal): Promise<KnownFinding[]> {
    try {
      await this.#options.engine.check(limited(signal, DOCTOR_MS));
      return [];
    } catch (error) {
      const what = `${messageOf(error)}; containers cannot start`;
      return [{ severity: "error", code: "docker-engine-unavailable", where, what, hint: HINT }];
    }
  }

  async #awaitEngine({ signal, progress }: PreparationRequest): Promise<void> {
    for (let attempt = 0; ; attempt++) {
      try {
        await this.#options.engine.check(limited(signal, CALL_MS));
        return;
      } catch (error) {
        signal.throwIfAborted();
        const isDown = ContainerError.is(error) && error.code === "engine-unreachable";
        const pauseMs = isDown ? RETRY_MS[attempt] : undefined;
        if (pauseMs === undefined) throw new JobError("unavailable", messageOf(error), HINT);
        progress(`${messageOf(error)}; retrying`);
        await sleep(pauseMs, signal);
      }
    }
  }

  /** Instances that start together load their image once. */
  async #inTurn(digest: string, request: PreparationRequest): Promise<string> {
    const turn = Promise.resolve(this.#loading.get(digest)).then(() => this.#load(digest, request));
    const settled = turn.catch(() => undefined);
    this.#loading.set(digest, settled);
    try {
      return await turn;
    } finally {
      if (this.#loading.get(digest) === settled) this.#loading.delete(digest);
    }
  }

  async #load(digest: string, { signal, progress }: PreparationRequest): Promise<string> {
    const { engine, service, local } = this.#options;
    const manifest = await readFile(local.blobPath(digest), "utf8");
    const { config } = JSON.parse(manifest) as { config: { digest: string } };
    const find = () => engine.find({ digest, id: config.digest }, limited(signal, CALL_MS));
    const present = await find();
    if (present !== undefined) return present;
    progress("loading the image into the Docker Engine");
    const loading = limited(signal, LOAD_MS);
    const entries = [{ image: digest, tags: [engine.tagOf(digest)] }];
    await service.export(entries, loading, (archive) => engine.load(archive, loading));
    this.#loaded?.add(digest);
    const loaded = await find();
    if (loaded !== undefined) return loaded;
    throw new JobError("failed", `the Docker Engine does not have ${digest} after loading it`);
  }
}
