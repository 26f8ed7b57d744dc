import { execFile } from "node:child_process";
import { mkdir } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { messageOf } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { ACI_MANIFEST_LABEL } from "../aci/labels.js";
import type { Image, Lease } from "../api/image.js";
import { ImageError } from "../errors.js";
import { isDigest } from "../oci/digest.js";
import { parseReference } from "../registry/parse-reference.js";
import { formatReference } from "../registry/reference.js";
import { imageNotFound } from "../store/catalog.js";
import { findByName } from "../store/find-by-name.js";
import type {
  ImageHook,
  ImageHookOptions,
  ImageHookRequest,
  ImageHookResult,
  ImageHookUnit,
} from "./types.js";

/** The pin keeps a running container's image from a prune, and names it for an adoption. */
const pinOf = (unit: string): string => `unit-${unit}`;

/**
 * Creates the hook with which `@flotilla/supervisor` runs container units. Before each start, it
 * pulls `Image=` as `Pull=` says (by default only if the store lacks it), and unpacks it. Each run
 * starts from the image's files: the container's changes are deleted when it stops. It needs root.
 *
 * @example
 * ```ts
 * const hook = createImageHook({ store, registry: createRegistryClient(), directory: "changes" });
 * const supervisor = await createSupervisor({ runtime, directory: "supervisor", hooks: [hook] });
 * ```
 */
export function createImageHook(options: ImageHookOptions): ImageHook {
  const { store } = options;
  const root = resolve(options.directory);

  function directoryOf(unit: string): string {
    if (/^[^/]+\.[a-z]+$/.test(unit)) return join(root, unit);
    throw new ImageError("invalid-argument", `${JSON.stringify(unit)} is not a unit's name`);
  }

  /** Unpacks the image that is pinned for a unit. */
  async function open({ name, signal }: ImageHookRequest): Promise<ImageHookResult> {
    const [digest] = store.pins().get(pinOf(name)) ?? [];
    if (digest === undefined) {
      throw new ImageError("not-found", `the store has no record of the image that ${name} runs`);
    }
    const image = await store.inspect(digest);
    const { lowerDirectories } = await store.unpack(digest, { signal });
    const config = image.config.config ?? {};
    const isAci = config.Labels?.[ACI_MANIFEST_LABEL] !== undefined;
    const isolation = isAci ? (await import("../aci/index.js")).isolationOf(config) : undefined;
    const writableDirectory = directoryOf(name);
    return { image: { digest, lowerDirectories, writableDirectory, config, isolation } };
  }

  return {
    name: "image",
    applies: (model) => model.container !== undefined,

    async prepare(request) {
      const { container } = request.model;
      if (container === undefined) return undefined;
      const directory = directoryOf(request.name);

      await using lease = store.lease();
      const image = await obtainImage(options, container, request, lease);
      await store.pin(pinOf(request.name), [image.digest]);

      // A run that ended while no supervisor ran was never released.
      await removeTree(directory);
      await makeDirectories(root, 0o700);
      await mkdir(directory);
      return await open(request);
    },

    adopt: open,

    async release(name) {
      await removeTree(directoryOf(name));
      await store.unpin(pinOf(name));
    },
  };
}

/** Returns a container's image from the store or the registry, by Podman's pull policies. */
async function obtainImage(
  { store, registry }: ImageHookOptions,
  { image: name, pull = "missing" }: NonNullable<ImageHookUnit["container"]>,
  { signal, progress }: ImageHookRequest,
  lease: Lease,
): Promise<Image> {
  // A bare digest names no repository.
  if (isDigest(name)) return await store.inspect(name, { lease });

  const reference = parseReference(name);
  const stored = await findByName(store, reference, { lease });
  if (stored !== undefined && (pull === "missing" || pull === "never")) return stored;
  if (pull === "never") throw imageNotFound(name);

  const canonical = formatReference(reference);
  const tag = reference.digest === undefined ? canonical : undefined;
  progress(`Pulling ${name}`);
  try {
    const source = registry.repository(canonical);
    return await store.pull(source, source.reference, { tag, lease, signal });
  } catch (error) {
    if (pull !== "newer" || stored === undefined || signal.aborted) throw error;
    progress(`Using the stored ${name}, because the pull failed: ${messageOf(error)}`);
    return stored;
  }
}

/** A container can nest directories beyond PATH_MAX, which Node's `rm` cannot delete. */
async function removeTree(path: string): Promise<void> {
  await promisify(execFile)("rm", ["-rf", "--", path]);
}
