// Images are their environment and volumes. They have no layers, and a build reads only the Dockerfile.
import { createHash } from "node:crypto";
import { buffer } from "node:stream/consumers";
import { fileError } from "../kernel/disk.js";
import type { Process } from "../kernel/host.js";
import { entriesOf } from "./ustar.js";

export interface Image {
  readonly Env: readonly string[];
  readonly Volumes: Record<string, object>;
}

const PULL_MS = 800;
const digestOf = (content: string) =>
  `sha256:${createHash("sha256").update(content).digest("hex")}`;
const blobOf = (directory: string, digest: string) =>
  `${directory}/blobs/${digest.replace(":", "/")}`;

function imageOf(dockerfile: string): Image {
  const values = (instruction: string) =>
    [...dockerfile.matchAll(new RegExp(`^${instruction} (.*)$`, "gm"))].flatMap(([, rest]) =>
      rest.split(" "),
    );
  return {
    Env: values("ENV"),
    Volumes: Object.fromEntries(values("VOLUME").map((at) => [at, {}])),
  };
}

/** Stands for all image registries. It never forgets a digest. */
export class Registry {
  readonly tags = new Map<string, string>();
  readonly blobs = new Map<string, string>();
  /** Called if no machine and no registry has an image that a machine needs. */
  onMissing: (digest: string) => void = () => {};
  /** Called if a machine cannot get or store an image. */
  onFetchFailure: (image: Image) => void = () => {};

  publish(reference: string, dockerfile: string): void {
    const content = JSON.stringify(imageOf(dockerfile));
    this.blobs.set(digestOf(content), content);
    this.tags.set(reference, digestOf(content));
  }
}

async function readDockerfile(upload): Promise<string> {
  const texts = [...entriesOf(await buffer(upload))].map(({ content }) => content.toString());
  return texts.find((text) => text.startsWith("FROM "));
}

/** Replaces `ImageService`. `hostOf` finds a machine's computer by its ID. */
export function imagesEdge(daemon: Process, registry: Registry, hostOf, JobError) {
  const { disk, kernel } = daemon.host;
  const summaryOf = (digest: string) => ({ digest, platforms: ["linux/amd64"], size: 2 ** 20 });

  class ImageService {
    outOfSpaceAt = Number.NEGATIVE_INFINITY;
    readonly #directory: string;
    readonly #containers: string;

    constructor({ directory, containers }) {
      this.#directory = directory;
      this.#containers = containers;
    }

    async wake() {}
    async close() {}

    async run(type: string, body, options = {}) {
      await daemon.sleep(2);
      options.signal?.throwIfAborted();
      if (this[`${type}Job`] === undefined) throw kernel.unsupported(`image job ${type}`);
      try {
        return (await this[`${type}Job`](body, options)) ?? null;
      } catch (error) {
        throw error.code === "ENOSPC" ? new JobError("no-space", error.message) : error;
      }
    }

    export([{ image }], _, read) {
      return read([Buffer.from(disk.text(blobOf(this.#directory, image)))]);
    }

    resolveJob({ reference }) {
      const digest = reference.split("@")[1] ?? registry.tags.get(reference);
      if (!registry.blobs.has(digest)) throw new JobError("not-found", `no image ${reference}`);
      return { ...summaryOf(digest), origin: reference };
    }

    async fetchJob({ image }) {
      const path = blobOf(this.#directory, image.digest);
      if (disk.find(path)) return;
      const content = this.#contentOf(image);
      await daemon.sleep(PULL_MS);
      try {
        const isElsewhere = kernel.hosts.some((host) => host.disk.find(path));
        if (isElsewhere && content.includes("IMAGE_FAULT=oversized"))
          throw fileError("ENOSPC", path);
        disk.write(path, content);
      } catch (error) {
        registry.onFetchFailure(JSON.parse(content));
        throw error;
      }
    }

    describeJob({ image }) {
      const config = JSON.parse(this.#contentOf(image));
      return { id: image.digest, platform: "linux/amd64", layers: [], history: [], config };
    }

    async buildJob({ contextCache, labels }, { upload, signal }) {
      if (contextCache?.base) throw new JobError("context-not-cached", "no context is kept");
      const dockerfile = await readDockerfile(upload);
      const content = JSON.stringify({ ...imageOf(dockerfile), Labels: labels });
      const digest = digestOf(content);
      const seconds = Number(/^RUN sleep (\d+)/m.exec(dockerfile)?.[1] ?? 0);
      const isCached = disk.find(blobOf(this.#directory, digest)) !== undefined;
      for (let second = 0; second < seconds && !isCached; second++) {
        await daemon.sleep(1_000);
        signal?.throwIfAborted();
      }
      disk.write(blobOf(this.#directory, digest), content);
      return { image: { ...summaryOf(digest), buildKey: digest.slice(7) }, bases: [] };
    }

    prepareJob({ container, digest }) {
      const content = disk.text(blobOf(this.#directory, digest));
      if (content === "") throw new JobError("not-found", `this machine has no image ${digest}`);
      disk.write(`${this.#containers}/${container}/image`, content);
      return this.adoptJob({ container });
    }

    adoptJob({ container }) {
      const writableDirectory = `${this.#containers}/${container}`;
      const content = disk.text(`${writableDirectory}/image`);
      if (content === "") throw new JobError("not-found", "the unit has started no container");
      const config = JSON.parse(content);
      return { digest: digestOf(content), lowerDirectories: [], writableDirectory, config };
    }

    discardJob({ containers }) {
      for (const container of containers) disk.remove(`${this.#containers}/${container}`);
    }

    collectJob({ drop }) {
      for (const digest of drop) disk.remove(blobOf(this.#directory, digest));
      return drop.length * 2 ** 20;
    }

    /** These images have no version label and no date. */
    versionJob() {
      return {};
    }

    manifestsJob() {
      return [];
    }

    findSignaturesJob() {
      return { signatures: [] };
    }

    #contentOf({ digest, holders, origin }): string {
      const hosts = [daemon.host, ...holders.map(hostOf)].filter((host) => host?.isOn);
      const copies = hosts.map((host) => host.disk.text(blobOf(this.#directory, digest)));
      const content = copies.find(Boolean) ?? (origin && registry.blobs.get(digest));
      if (content) return content;
      registry.onMissing(digest);
      if (origin) throw new JobError("not-found", `the registry has no image ${digest}`);
      const hint = "start a machine that has it, or build or load it again";
      throw new JobError("unavailable", `cannot fetch ${digest}: no live machine has it`, hint);
    }
  }

  return { ImageService };
}
