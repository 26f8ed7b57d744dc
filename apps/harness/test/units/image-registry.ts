import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";

const MANIFEST = "application/vnd.oci.image.manifest.v1+json";

const digestOf = (bytes: Buffer): string =>
  `sha256:${createHash("sha256").update(bytes).digest("hex")}`;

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
    const tars = roots.map((root) =>
      execFileSync("tar", ["-cC", root, "."], { maxBuffer: 1 << 26 }),
    );
    const layers = tars.map((tar) =>
      this.#put("application/vnd.oci.image.layer.v1.tar+gzip", gzipSync(tar, { level: 1 })),
    );
    if (heldUntil) this.#held.set(layers.at(-1)?.digest ?? "", heldUntil);
    const architecture = process.arch === "x64" ? "amd64" : process.arch;
    const rootfs = { type: "layers", diff_ids: tars.map(digestOf) };
    const manifest = json({
      schemaVersion: 2,
      mediaType: MANIFEST,
      config: this.#put(
        "application/vnd.oci.image.config.v1+json",
        json({ os: "linux", architecture, config, rootfs }),
      ),
      layers,
    });
    this.#content.set(tag, manifest);
    return this.#put(MANIFEST, manifest).digest;
  }

  #put(mediaType: string, bytes: Buffer): { mediaType: string; digest: string; size: number } {
    this.#content.set(digestOf(bytes), bytes);
    return { mediaType, digest: digestOf(bytes), size: bytes.length };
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

function json(value: object): Buffer {
  return Buffer.from(JSON.stringify(value));
}
