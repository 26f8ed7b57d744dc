import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { type Image, ImageError, type ImageStore } from "@flotilla/image";
import { ACI_MANIFEST_LABEL } from "@flotilla/image/internal";
import { makeDirectories } from "@flotilla/internal/node";
import type { PreparedImage } from "@flotilla/supervisor";
import { type Handlers, type JobContext, transferOptions } from "./handler.js";
import { keepImage, summarize } from "./kept.js";
import { forgetOwner, isOwnedBy, recordOwner } from "./layer-owner.js";

type LayerJobs = "accounts" | "prepare" | "adopt" | "changes" | "commit" | "discard";

const pinOf = (container: string): string => `container-${container}`;

/** Returns the handlers of the jobs for containers. A pin in the store names each one's image. */
export function writableLayerHandlers(store: ImageStore, root: string): Pick<Handlers, LayerJobs> {
  const queues = new Map<string, Promise<unknown>>();

  /** Runs one container's jobs in order, so that a restart cannot cut a commit short. */
  function inTurn<T>(container: string, work: () => Promise<T>): Promise<T> {
    const result = (queues.get(container) ?? Promise.resolve()).then(work);
    const settled: Promise<unknown> = result
      .catch(() => undefined)
      .then(() => queues.get(container) === settled && queues.delete(container));
    queues.set(container, settled);
    return result;
  }

  async function open(
    container: string,
    context: JobContext,
  ): Promise<PreparedImage & { readonly image: Image }> {
    const [digest] = store.pins().get(pinOf(container)) ?? [];
    const writableDirectory = join(root, container);
    if (digest === undefined || !existsSync(writableDirectory)) throw noContainer();
    const image = await store.inspect(digest, context);
    const { lowerDirectories } = await store.unpack(digest, transferOptions(context));
    return {
      image,
      digest,
      lowerDirectories,
      writableDirectory,
      config: image.config.config ?? {},
    };
  }

  async function describe(container: string, context: JobContext): Promise<PreparedImage> {
    const { image, ...prepared } = await open(container, context);
    const { config } = image.config;
    if (config?.Labels?.[ACI_MANIFEST_LABEL] === undefined) return prepared;
    return { ...prepared, isolation: (await import("@flotilla/image/aci")).isolationOf(config) };
  }

  async function openChanges(container: string, context: JobContext) {
    const { image, lowerDirectories, writableDirectory } = await open(container, context);
    const upperDirectory = join(writableDirectory, "upper");
    if (!existsSync(upperDirectory)) throw noContainer();
    return { image, upperDirectory, lowerDirectories, signal: context.signal };
  }

  return {
    async accounts({ digest, file }, context) {
      const root = await store.unpack(digest, transferOptions(context));
      const text = new TextDecoder().decode(await store.readFile(root, file));
      return text.split("\n").map((line) => line.split(":", 1)[0] ?? "");
    },
    prepare: ({ container, digest, owner }, context) =>
      inTurn(container, async () => {
        context.signal.throwIfAborted();
        const directory = join(root, container);
        const isSameImage = store.pins().get(pinOf(container))?.[0] === digest;
        if (!(isSameImage && owner && (await isOwnedBy(directory, owner)))) {
          await removeLayer(directory);
          await makeDirectories(root, 0o700);
          await mkdir(directory);
          if (!isSameImage) await store.pin(pinOf(container), [digest]);
          if (owner) await recordOwner(directory, owner);
        }
        return describe(container, context);
      }),
    adopt: ({ container, owner }, context) =>
      inTurn(container, async () => {
        const image = await describe(container, context);
        // The layer of an adopted container may have no record of its owner.
        if (owner) await recordOwner(image.writableDirectory, owner).catch(() => undefined);
        return image;
      }),
    changes: ({ container }, context) =>
      inTurn(container, async () => store.changes(await openChanges(container, context))),
    commit: ({ container, message, author }, context) =>
      inTurn(container, async () => {
        const { lease } = context;
        const { image: parent, ...changes } = await openChanges(container, context);
        const layers = [await store.diff({ ...changes, lease })];
        const created = new Date().toISOString();
        const history = [
          { created, created_by: "flotilla image commit", comment: message, author },
        ];
        const options = { parent: parent.digest, layers, history, created, author, lease };
        const image = await store.createImage({ ...options, verbatim: true });
        await keepImage(store, image.digest);
        return summarize(image);
      }),
    async discard({ containers }) {
      for (const container of containers) {
        await inTurn(container, async () => {
          await store.unpin(pinOf(container));
          await removeLayer(join(root, container));
        });
      }
      return null;
    },
  };
}

function noContainer(): ImageError {
  return new ImageError("not-found", "the unit has not started a container on this machine");
}

/** A container can nest directories beyond PATH_MAX, which Node's `rm` cannot delete. */
async function removeLayer(path: string): Promise<void> {
  // First, so that a partly deleted layer is never used again.
  await forgetOwner(path);
  if (existsSync(path)) await promisify(execFile)("rm", ["-rf", "--", path]);
}
