// Images that are made without a builder, which costs a cluster seconds of CPU time for each.
import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { createReadStream, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import type { Client } from "@flotilla/client";

export const MANIFEST = "application/vnd.oci.image.manifest.v1+json";
const CONFIG = "application/vnd.oci.image.config.v1+json";
const LAYER = "application/vnd.oci.image.layer.v1.tar+gzip";

/** The time of each image and its files, so that equal directories give equal digests. */
const CREATED = "2024-01-01T00:00:00Z";
/** What a build adds to the environment of an image that has no PATH. */
const DEFAULT_PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Makes the files that a build of `busyboxContext` makes. */
const BUSYBOX_ROOT = `umask 022; chmod 755 .; mkdir -p bin etc/old; cp /bin/busybox bin
echo kept >etc/motd; chroot . /bin/busybox --install -s /bin`;

const exec = promisify(execFile);
const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
export const digestOf = (bytes: Buffer): string =>
  `sha256:${createHash("sha256").update(bytes).digest("hex")}`;

/** Returns the descriptors and the blobs, by digest, of an image with one layer for each directory. */
export function assembleImage(roots: readonly string[], config: object) {
  const blobs = new Map<string, Buffer>();
  function add(mediaType: string, bytes: Buffer) {
    const digest = digestOf(bytes);
    blobs.set(digest, bytes);
    return { mediaType, digest, size: bytes.length };
  }

  const layers = [];
  const rootfs = { type: "layers", diff_ids: [] };
  for (const root of roots) {
    const args = ["-c", "--sort=name", `--mtime=${CREATED}`, "-C", root, "."];
    const tar = execFileSync("tar", args, { maxBuffer: 2 ** 30 });
    rootfs.diff_ids.push(digestOf(tar));
    layers.push(add(LAYER, gzipSync(tar, { level: 1 })));
  }

  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  const settings = json({ created: CREATED, os: "linux", architecture, config, rootfs });
  const content = { schemaVersion: 2, mediaType: MANIFEST, config: add(CONFIG, settings), layers };
  return { manifest: add(MANIFEST, json(content)), layers, blobs };
}

/** Loads an image into a cluster. `fill` writes its files into a directory, and returns its configuration. */
export async function loadImage(
  api: Client,
  reference: string,
  fill: (root: string) => Promise<object>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-image-"));
  const [root, layout, archive] = ["root", "layout", "tar"].map((name) => join(directory, name));
  try {
    mkdirSync(root);
    writeLayout(layout, reference, assembleImage([root], await fill(root)));
    await exec("tar", ["-cf", archive, "-C", layout, "oci-layout", "index.json", "blobs"]);
    await api.images.load(createReadStream(archive));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Loads an image of BusyBox alone into a cluster. `config` adds to its configuration. */
export function loadBusybox(api: Client, reference: string, config: object = {}): Promise<void> {
  return loadImage(api, reference, async (root) => {
    await exec("sh", ["-ec", BUSYBOX_ROOT], { cwd: root });
    return { Env: [DEFAULT_PATH], ...config };
  });
}

/** Writes an OCI image layout with one named image. */
function writeLayout(directory: string, reference: string, { manifest, blobs }): void {
  mkdirSync(join(directory, "blobs/sha256"), { recursive: true });
  for (const [digest, bytes] of blobs) {
    writeFileSync(join(directory, "blobs", digest.replace(":", "/")), bytes);
  }
  const annotations = { "io.containerd.image.name": reference };
  const index = { schemaVersion: 2, manifests: [{ ...manifest, annotations }] };
  writeFileSync(join(directory, "index.json"), json(index));
  writeFileSync(join(directory, "oci-layout"), json({ imageLayoutVersion: "1.0.0" }));
}
