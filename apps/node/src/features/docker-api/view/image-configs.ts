import type { ImageConfig } from "@flotilla/client/internal/docker";
import { withLimit } from "../../../limited.js";
import type { Images } from "../../images/index.js";

/** The time limit for reading one configuration, in milliseconds. Requests wait for the first attempt. */
const READ_MS = 5_000;
/** The delay before a failed read is repeated, in milliseconds. */
const RETRY_MS = 10_000;

/** Keeps the configurations of the images that containers use. They never change. */
export class ImageConfigs {
  readonly #images: Pick<Images, "configOf">;
  readonly #onChange: () => void;
  /** An image whose read has begun is in it, with undefined until a read succeeds. */
  readonly #configs = new Map<string, ImageConfig | undefined>();
  readonly #firstReads = new Set<Promise<void>>();
  readonly #closing = new AbortController();

  constructor(images: Pick<Images, "configOf">, onChange: () => void) {
    this.#images = images;
    this.#onChange = onChange;
  }

  /** Returns a configuration if it is known, and otherwise begins to read it. */
  get(digest: string): ImageConfig | undefined {
    if (digest !== "" && !this.#configs.has(digest)) {
      this.#configs.set(digest, undefined);
      const reading = this.#read(digest).finally(() => this.#firstReads.delete(reading));
      this.#firstReads.add(reading);
    }
    return this.#configs.get(digest);
  }

  /** Resolves once every image that was asked for has been tried. */
  async settled(): Promise<void> {
    if (this.#firstReads.size > 0) await Promise.all(this.#firstReads);
  }

  keepOnly(digests: ReadonlySet<string>): void {
    for (const digest of this.#configs.keys())
      if (!digests.has(digest)) this.#configs.delete(digest);
  }

  close(): void {
    this.#closing.abort();
    this.#configs.clear();
  }

  async #read(digest: string): Promise<void> {
    const config = await withLimit(this.#closing.signal, READ_MS, (signal) =>
      this.#images.configOf(digest, signal),
    ).catch(() => undefined);
    if (!this.#configs.has(digest)) return;
    if (config === undefined) return void setTimeout(() => this.#read(digest), RETRY_MS).unref();
    this.#configs.set(digest, config);
    this.#onChange();
  }
}
