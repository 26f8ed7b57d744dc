import { freemem, totalmem } from "node:os";
import type { ImageProgress } from "@flotilla/client";
import type { LocalRuntime } from "@flotilla/container";
import { ImageError, type ImageStore } from "@flotilla/image";
import type { BuildEvent } from "@flotilla/image/build";
import { messageOf } from "@flotilla/internal";

import type { BuildResult, Jobs, NamedImage, ServiceSettings } from "../jobs.js";
import { callerOnly, mayBeInRegistry, parseReference } from "../references.js";
import { checkBaseImage } from "../trust/base-images.js";
import type { JobContext } from "./handler.js";
import { keepImage, summarize } from "./kept.js";
import { signatureHandlers } from "./signatures.js";
import { outOfMemory, stepLimits } from "./step-limits.js";
import { stepNetwork } from "./step-network.js";
import type { Transfers } from "./transfers.js";

const BUILDS_MAX = 16;
/** If the machine runs out of memory, the kernel kills build steps before any unit. */
const OOM_SCORE = 1_000;

/** Builds images. RUN steps get a runtime of their own, which starts with the first of them. */
export class Builds {
  readonly #store: ImageStore;
  readonly #transfers: Transfers;
  readonly #settings: ServiceSettings;
  #runtime: Promise<LocalRuntime> | undefined;
  #running = 0;

  constructor(store: ImageStore, transfers: Transfers, settings: ServiceSettings) {
    this.#store = store;
    this.#transfers = transfers;
    this.#settings = settings;
  }

  async run(body: Jobs["build"]["takes"], context: JobContext): Promise<BuildResult> {
    if (this.#running >= BUILDS_MAX) {
      const message = `this machine is running ${BUILDS_MAX} builds already`;
      throw new ImageError("unavailable", message, { hint: "wait, or use another machine" });
    }
    this.#running++;
    try {
      return await this.#build(body, context);
    } finally {
      this.#running--;
    }
  }

  async #build(body: Jobs["build"]["takes"], context: JobContext): Promise<BuildResult> {
    const { dockerfile, target, buildArgs, labels, noCache, contexts, platform, confined } = body;
    const { upload, lease, signal, report } = context;
    const secrets = Object.entries(body.secrets ?? {});
    const { buildImage, createRuntimeExecutor } = await import("@flotilla/image/build");
    const bases: NamedImage[] = [];
    let limits: ReturnType<typeof stepLimits> | undefined;
    const executor = createRuntimeExecutor(
      {
        create: async (spec) => {
          const memory = { available: freemem(), total: totalmem() };
          limits = stepLimits(this.#settings.buildMemory, memory, confined);
          return (await this.#open()).create({ ...spec, ...limits });
        },
      },
      confined && { requiresUserNamespace: true },
    );
    const { image, key } = await buildImage({
      dockerfile,
      target,
      buildArgs,
      labels,
      noCache,
      platform,
      lease,
      signal,
      store: this.#store,
      contexts,
      findBuilt: (wanted) => this.#fetchBuilt(wanted, body, context),
      context: upload,
      contextCache: body.contextCache,
      secrets: Object.fromEntries(secrets.map(([id, data]) => [id, Buffer.from(data, "base64")])),
      transport: this.#transfers.transport,
      ...(confined && {
        cacheScope: `${confined.project}:${confined.createdAt}`,
        downloads: false,
      }),
      ...stepNetwork(body, executor, this.#transfers.daemon, context),
      resolveImage: (reference) => this.#fetchBase(reference, body, context, bases),
      onProgress(event) {
        const progress = progressOf(event);
        if (progress !== undefined) void report(progress);
      },
    }).catch((error: unknown) => {
      throw outOfMemory(error, limits?.memoryMaxBytes, confined);
    });
    await keepImage(this.#store, image.digest);
    return { image: { ...summarize(image), ...(key && { buildKey: key }) }, bases };
  }

  async close(): Promise<void> {
    await (await this.#runtime)?.[Symbol.asyncDispose]();
  }

  /** Fetches the image that any machine has built from the same inputs. */
  async #fetchBuilt(
    key: string,
    { built, known, credentials }: Jobs["build"]["takes"],
    context: JobContext,
  ): Promise<string | undefined> {
    const image = known[built[key] ?? ""];
    if (image === undefined) return undefined;
    try {
      await this.#transfers.fetch({ image, credentials }, context);
      return image.digest;
    } catch (error) {
      context.signal.throwIfAborted();
      const text = `cannot reuse the last build, so the digest may change: ${messageOf(error)}`;
      await context.report({ type: "warning", text });
      return undefined;
    }
  }

  /** Fetches a base image from the cluster, or else from its registry. Adds pulled ones to `bases`. */
  async #fetchBase(
    reference: string,
    { known, pull, credentials: all, trust, confined }: Jobs["build"]["takes"],
    context: JobContext,
    bases: NamedImage[],
  ): Promise<string> {
    const { digest } = parseReference(reference);
    const name = digest ?? reference;
    let image = known[confined ? (confined.images[name] ?? "") : name];
    let credentials = all;
    if (image === undefined && !mayBeInRegistry(reference)) {
      throw new ImageError("not-found", `Flotilla has no image ${reference}`, {
        hint: "flotilla image ls lists its images",
      });
    }
    let pulled: NamedImage | undefined;
    if (image === undefined || (pull && image.origin === reference)) {
      const repository = reference.replace(/(:[^:/]*)?(@.*)?$/, "");
      if (confined && !confined.granted.includes(repository))
        credentials = callerOnly(reference, all);
      const summary = await this.#transfers.resolve({ reference, credentials }, context.signal);
      pulled = { ...summary, tags: digest === undefined ? [reference] : [] };
      const holders = known[summary.digest]?.holders ?? [];
      image = { digest: summary.digest, holders, origin: reference };
    }
    const base = { reference, digest: image.digest };
    await checkBaseImage(trust, base, () =>
      signatureHandlers(this.#transfers).findSignatures({ ...base, credentials }, context),
    );
    await this.#transfers.fetch({ image, credentials }, context);
    if (pulled !== undefined) bases.push(pulled);
    return image.digest;
  }

  async #open(): Promise<LocalRuntime> {
    const { missing, buildRuntime } = this.#settings;
    if (missing.length > 0) {
      const message = `RUN needs a machine that can run containers; missing: ${missing.join("; ")}`;
      throw new ImageError("build-failed", message);
    }
    this.#runtime ??= import("@flotilla/container")
      .then(({ createRuntime }) =>
        createRuntime({ ...buildRuntime, oomScoreAdjust: () => OOM_SCORE }),
      )
      .catch((error: unknown) => {
        this.#runtime = undefined;
        throw error;
      });
    return this.#runtime;
  }
}

function progressOf(event: BuildEvent): ImageProgress | undefined {
  switch (event.type) {
    case "step":
      return { type: "status", text: `Step ${event.step}/${event.total}: ${event.instruction}` };
    case "output":
      return { type: "output", text: event.text };
    case "warning":
      return { type: "warning", text: event.message };
    case "done":
      return event.cached ? { type: "status", text: "  cached" } : undefined;
  }
}
