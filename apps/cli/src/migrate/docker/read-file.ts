import { buffer } from "node:stream/consumers";
import { type DockerClient, ifRefused } from "./client.js";

const BLOCK_BYTES = 512;
const FILE_BYTES_MAX = 2 ** 20;
/** In Go's file modes, these bits mark directories, links and devices. */
const SPECIAL_MODE = 2 ** 24;

/** Reads a regular file of at most 1 MiB in a container, which may be stopped. */
export async function readContainerFile(
  docker: DockerClient,
  id: string,
  path: string,
): Promise<string | undefined> {
  const request = docker.stream("GET", `/containers/${id}/archive`, { query: { path } });
  const response = await request.catch(ifRefused);
  if (response === undefined) return undefined;

  const header = Buffer.from(`${response.headers["x-docker-container-path-stat"]}`, "base64");
  const { size, mode } = JSON.parse(header.toString()) as { size: number; mode: number };
  if (size > FILE_BYTES_MAX || mode >= SPECIAL_MODE) {
    response.destroy();
    return undefined;
  }

  // The archive's only content comes last, before the two blocks that end it.
  const archive = await buffer(response);
  const start = archive.length - (Math.ceil(size / BLOCK_BYTES) + 2) * BLOCK_BYTES;
  return archive.toString("utf8", start, start + size);
}
