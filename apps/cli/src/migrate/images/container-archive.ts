// With containerd's store, a container can run although Docker cannot save its image.
import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { CliError } from "../../errors.js";
import type { DockerClient } from "../docker/client.js";

/** The names of Node's architectures in images, as far as they differ. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: "amd64", ia32: "386" };

/**
 * Yields an image archive whose only layer is a container's file system. The image has no settings,
 * because the container's may be secret. The layer is stored in `directory` meanwhile.
 */
export async function* containerArchive(
  docker: DockerClient,
  id: string,
  directory: string,
): AsyncGenerator<Uint8Array> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  try {
    const hash = createHash("sha256");
    const exported = await docker.stream("GET", `/containers/${id}/export`);
    const hashing = async function* (chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
      for await (const chunk of chunks) {
        hash.update(chunk);
        yield chunk;
      }
    };
    await pipeline(exported, hashing, createWriteStream(join(directory, "layer.tar")));

    const config = {
      architecture: ARCHITECTURES[process.arch] ?? process.arch,
      os: "linux",
      config: {},
      rootfs: { type: "layers", diff_ids: [`sha256:${hash.digest("hex")}`] },
    };
    const manifest = [{ Config: "config.json", RepoTags: null, Layers: ["layer.tar"] }];
    await writeFile(join(directory, "config.json"), JSON.stringify(config));
    await writeFile(join(directory, "manifest.json"), JSON.stringify(manifest));

    const files = ["manifest.json", "config.json", "layer.tar"];
    const tar = spawn("tar", ["-cf", "-", ...files], {
      cwd: directory,
      stdio: ["ignore", "pipe", "ignore"],
    });
    const closed = once(tar, "close");
    yield* tar.stdout;
    const [status] = await closed;
    if (status !== 0)
      throw new CliError(`cannot pack the files of container ${id}: tar has failed`);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
