import { once } from "node:events";
import { readdir, readFile, readlink } from "node:fs/promises";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { findSharedPath } from "@flotilla/internal/docker-guard";

/** A running container of Docker. */
export interface DockerContainer {
  readonly name: string;
  /** Its Compose project. A container of `docker run` has none. */
  readonly project: string | undefined;
  /** Its writable mounts. */
  readonly mounts: readonly { readonly source: string; readonly volume?: string | undefined }[];
}

/** An entry of the Engine API's `GET /containers/json`. */
interface Listed {
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly Mounts: readonly {
    readonly Source: string;
    readonly Name?: string;
    readonly RW: boolean;
  }[];
}

const TIMEOUT_MS = 2_000;

/** Lists the running containers of this machine's Docker. There are none if it does not answer. */
export async function runningInDocker(runDirectory = "/var/run"): Promise<DockerContainer[]> {
  try {
    return (await askDocker<Listed[]>("GET", "/containers/json", { runDirectory })).map(describe);
  } catch {
    return [];
  }
}

/** Lists the volumes of this machine's Docker. If it does not answer, they are those in its default directory. */
export async function volumesInDocker(
  runDirectory = "/var/run",
  dataDirectory = "/var/lib/docker",
): Promise<string[]> {
  const answer = await askDocker("GET", "/volumes", { runDirectory }).catch(() => ({}));
  const { Volumes } = answer as { readonly Volumes?: readonly { readonly Name: string }[] | null };
  return Volumes?.map(({ Name }) => Name) ?? readdir(`${dataDirectory}/volumes`).catch(() => []);
}

/** Returns the answer to a request of the Engine API. Throws if Docker is stopped, or refuses it. */
export async function askDocker<T>(
  method: string,
  path: string,
  { body, runDirectory = "/var/run" }: { body?: object; runDirectory?: string } = {},
): Promise<T> {
  if (!(await isDockerRunning(runDirectory))) throw new Error("Docker is not running");
  const request = httpRequest({
    socketPath: `${runDirectory}/docker.sock`,
    method,
    path,
    headers: { "content-type": "application/json" },
    agent: false,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  }).on("error", () => undefined);
  request.end(body && JSON.stringify(body));

  const [response] = (await once(request, "response")) as [IncomingMessage];
  const answer = await text(response);
  if ((response.statusCode ?? 500) >= 400)
    throw new Error(`Docker refused ${method} ${path}: ${answer.trim()}`);
  return JSON.parse(answer || "null") as T;
}

/** Returns the first of these paths that a container writes to, or above or below. */
export function pathWrittenBy(
  { mounts }: DockerContainer,
  paths: readonly string[],
): Promise<string | undefined> {
  const sources = mounts.map(({ source }) => source);
  return findSharedPath(paths, sources);
}

/** A connection to the socket would make systemd start a stopped Docker, and its containers. */
async function isDockerRunning(runDirectory: string): Promise<boolean> {
  const pid = Number(await readFile(`${runDirectory}/docker.pid`, "utf8"));
  // In a trial cluster, several machines share a computer but not its network.
  return (await readlink(`/proc/${pid}/ns/net`)) === (await readlink("/proc/self/ns/net"));
}

function describe({ Names: [name = ""], Labels, Mounts }: Listed): DockerContainer {
  // Other containers can inherit the project's label from their image, but not this one.
  const isOfCompose = Labels?.["com.docker.compose.oneoff"] !== undefined;
  return {
    name: name.replace(/^\//, ""),
    project: isOfCompose ? Labels["com.docker.compose.project"] : undefined,
    mounts: Mounts.flatMap(({ Source, Name, RW }) => (RW ? { source: Source, volume: Name } : [])),
  };
}
