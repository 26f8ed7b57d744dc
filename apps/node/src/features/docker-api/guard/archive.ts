// The endpoints of `docker cp`. Only the guard's sockets have them.
import { posix } from "node:path";
import { pipeline } from "node:stream/promises";
import { TarReader } from "@flotilla/image/internal/build-context";
import { type DockerCall, type Endpoint, findContainer, readingApi } from "../endpoints/call.js";

const STAT_HEADER = "X-Docker-Container-Path-Stat";
/** The bits of Go's `fs.FileMode`. */
const MODE_BITS: Readonly<Record<string, number>> = { directory: 2 ** 31, symlink: 2 ** 27 };
const LINKS_MAX = 8;

/** The endpoints of `/containers/ID/archive`, by method. */
export const ARCHIVE_ENDPOINTS: Readonly<Record<string, Endpoint>> = {
  async HEAD(call) {
    call.response.writeHead(200, { [STAT_HEADER]: await statOf(call) }).end();
  },
  async GET(call) {
    const headers = { [STAT_HEADER]: await statOf(call), "Content-Type": "application/x-tar" };
    const archive = await read(call, pathOf(call));
    await pipeline(archive, call.response.writeHead(200, headers));
  },
  async PUT(call) {
    const { containers, unit, query } = placeOf(call, pathOf(call));
    await containers.copyTo(unit, call.request, query);
    call.response.writeHead(200, { "Content-Length": 0 }).end();
  },
};

function pathOf({ query }: DockerCall): string {
  return query.get("path") ?? "";
}

function placeOf(call: DockerCall, path: string) {
  const entry = findContainer(call);
  const { machine, details } = entry;
  const query = { path, signal: call.signal, ...(machine && { machine }) };
  return { containers: readingApi(call, entry).containers, unit: details.unit.name, query };
}

function read(call: DockerCall, path: string) {
  const { containers, unit, query } = placeOf(call, path);
  return containers.copyFrom(unit, query);
}

/** Returns the first header of a path's archive, which describes the path itself. */
async function headerOf(call: DockerCall, path: string) {
  const archive = await read(call, path);
  try {
    return await new TarReader(archive).next();
  } finally {
    archive.destroy();
  }
}

/** Returns the value of {@link STAT_HEADER}. As in Docker, a link's target is the end of its chain. */
async function statOf(call: DockerCall): Promise<string> {
  const path = pathOf(call);
  const header = await headerOf(call, path);
  let [link, target] = [header, posix.resolve("/", path)];
  for (let count = 0; link?.type === "symlink" && count < LINKS_MAX; count++) {
    target = posix.resolve(
      posix.dirname(target),
      Buffer.from(link.linkTarget ?? "", "latin1").toString(),
    );
    link = await headerOf(call, target).catch(() => undefined);
  }

  const stat = {
    name: posix.basename(path),
    size: header?.size ?? 0,
    mode: ((header?.mode ?? 0) & 0o777) + (MODE_BITS[header?.type ?? "directory"] ?? 0),
    mtime: new Date((header?.mtime ?? 0) * 1_000).toISOString(),
    linkTarget: header?.type === "symlink" ? target : "",
  };
  return Buffer.from(JSON.stringify(stat)).toString("base64");
}
