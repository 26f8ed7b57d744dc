import { once } from "node:events";
import { readdir, readFile, readlink, realpath, stat } from "node:fs/promises";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";

/** A running container of Docker Compose. */
export interface DockerContainer {
  readonly name: string;
  readonly project: string;
  /** Its writable mounts. */
  readonly mounts: readonly { readonly source: string; readonly volume?: string | undefined }[];
}

/** An entry of the Engine API's `GET /containers/json`. */
interface Listed {
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>>;
  readonly Mounts: readonly {
    readonly Source: string;
    readonly Name?: string;
    readonly RW: boolean;
  }[];
}

const TIMEOUT_MS = 2_000;

/** Containers often mount these without `:ro`, and keep no data there. */
const SYSTEM_PATH = /^\/(?:(?:dev|proc|run|sys|var\/run|etc\/localtime|etc\/timezone)(?:\/|$)|$)/;

/** Lists the Compose containers of this machine's Docker. There are none if it does not answer. */
export async function runningInDocker(runDirectory = "/var/run"): Promise<DockerContainer[]> {
  try {
    // Other containers can inherit the project's label from their image, but not this one.
    const filters = JSON.stringify({ label: ["com.docker.compose.oneoff"] });
    const path = `/containers/json?${new URLSearchParams({ filters })}`;
    return (await askDocker<Listed[]>("GET", path, { runDirectory })).map(describe);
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
export async function pathWrittenBy(
  { mounts }: DockerContainer,
  paths: readonly string[],
): Promise<string | undefined> {
  for (const path of paths) {
    for (const { source } of mounts) {
      if (await shareFiles(path, source).catch(() => false)) return path;
    }
  }
  return undefined;
}

/** A connection to the socket would make systemd start a stopped Docker, and its containers. */
async function isDockerRunning(runDirectory: string): Promise<boolean> {
  const pid = Number(await readFile(`${runDirectory}/docker.pid`, "utf8"));
  // In a trial cluster, several machines share a computer but not its network.
  return (await readlink(`/proc/${pid}/ns/net`)) === (await readlink("/proc/self/ns/net"));
}

function describe({ Names: [name = ""], Labels, Mounts }: Listed): DockerContainer {
  return {
    name: name.replace(/^\//, ""),
    project: Labels["com.docker.compose.project"] ?? "",
    mounts: Mounts.flatMap(({ Source, Name, RW }) => (RW ? { source: Source, volume: Name } : [])),
  };
}

async function shareFiles(first: string, second: string): Promise<boolean> {
  if (SYSTEM_PATH.test(first) || SYSTEM_PATH.test(second)) return false;
  const [one, other] = [`${await realpath(first)}/`, `${await realpath(second)}/`];
  if (one.startsWith(other) || other.startsWith(one)) return true;
  // A volume that binds a directory has that mounted at its own path.
  const [a, b] = [await stat(first, { bigint: true }), await stat(second, { bigint: true })];
  return a.dev === b.dev && a.ino === b.ino;
}
