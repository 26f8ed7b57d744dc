import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { assembleImage, digestOf, MANIFEST } from "../images/assemble.js";

/** A read-only image registry on loopback that can hold a download in the middle. */
export class ImageRegistry {
  /** Manifests by `NAME:TAG` and by digest, and blobs by digest. */
  readonly #content = new Map<string, Buffer>();
  readonly #held = new Map<string, Promise<void>>();
  readonly #server = createServer((request, response) => {
    void this.#serve(request.url ?? "", request.method === "HEAD", response);
  });

  async listen(): Promise<void> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
  }

  close(): void {
    this.#server.close().closeAllConnections();
  }

  /** Returns the full reference of `NAME:TAG`. */
  reference(tag: string): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}/${tag}`;
  }

  /** Adds an image with one layer per directory. With `heldUntil`, its top layer stalls halfway. */
  add(tag: string, roots: readonly string[], config: object, heldUntil?: Promise<void>): string {
    const { manifest, layers, blobs } = assembleImage(roots, config);
    for (const [digest, bytes] of blobs) this.#content.set(digest, bytes);
    this.#content.set(tag, blobs.get(manifest.digest));
    if (heldUntil) this.#held.set(layers.at(-1).digest, heldUntil);
    return manifest.digest;
  }

  async #serve(url: string, isHead: boolean, response: ServerResponse): Promise<void> {
    const [, name, kind, key = ""] = /^\/v2\/(.+)\/(manifests|blobs)\/([^/?]+)/.exec(url) ?? [];
    const bytes = this.#content.get(key) ?? this.#content.get(`${name}:${key}`);
    if (bytes === undefined) return void response.writeHead(url === "/v2/" ? 200 : 404).end();
    response.writeHead(200, {
      "content-type": kind === "manifests" ? MANIFEST : "application/octet-stream",
      "content-length": bytes.length,
      "docker-content-digest": digestOf(bytes),
    });
    if (isHead) return void response.end();
    response.write(bytes.subarray(0, bytes.length >> 1));
    await this.#held.get(key);
    response.end(bytes.subarray(bytes.length >> 1));
  }
}
