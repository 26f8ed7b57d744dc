import { ContainerError } from "../errors.js";
import { type CallOptions, callEngine, errorIn, ifMissing } from "./client.js";
import type { DockerEngine, DockerEngineOptions, EngineImage } from "./types.js";

const OWNER_LABEL = "flotilla.machine";

/** One owner's containers and images in an engine. */
export class Engine implements DockerEngine {
  readonly socket: string;
  readonly #owner: string;
  readonly #tagPrefix: string;
  readonly #namePrefix: string;

  constructor({ socket, owner }: DockerEngineOptions) {
    if (!socket.startsWith("/") || !/^[a-z0-9]{1,64}$/.test(owner)) {
      const message = "a Docker Engine needs an absolute socket path and an alphanumeric owner";
      throw new ContainerError("invalid-argument", message);
    }
    this.socket = socket;
    this.#owner = owner;
    this.#tagPrefix = `localhost/flotilla-${owner}:`;
    this.#namePrefix = `flotilla-${owner.slice(0, 12)}-`;
  }

  async call<T>(method: "GET" | "POST", path: string, options?: CallOptions): Promise<T> {
    const body = await callEngine(this.socket, method, path, options);
    try {
      return JSON.parse(body) as T;
    } catch (cause) {
      const message = `${this.socket} is not the socket of a Docker Engine`;
      throw new ContainerError("engine-refused", message, { cause });
    }
  }

  async check(signal?: AbortSignal): Promise<string> {
    type Info = { ServerVersion?: string; SecurityOptions?: string[] | null };
    const { ServerVersion, SecurityOptions } = await this.call<Info>("GET", "/info", { signal });
    if (SecurityOptions?.includes("name=rootless")) {
      const message = `the Docker Engine at ${this.socket} is rootless, which is not supported`;
      throw new ContainerError("engine-refused", message);
    }
    return ServerVersion ?? "unknown";
  }

  tagOf(digest: string): string {
    return this.#tagPrefix + digest.replace(":", "-").slice(0, 128);
  }

  async find({ digest, id }: EngineImage, signal?: AbortSignal): Promise<string | undefined> {
    const path = `/images/${this.tagOf(digest)}/json`;
    const found = await this.call<{ Id: string }>("GET", path, { signal }).catch(ifMissing);
    // The tag may have been moved. With containerd's image store, the ID is the manifest's digest.
    return [id, digest].find((each) => each === found?.Id);
  }

  async load(archive: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    const body = await callEngine(this.socket, "POST", "/images/load?quiet=1", { archive, signal });
    const reason = errorIn(body);
    if (reason) throw new ContainerError("engine-refused", `the Docker Engine refused: ${reason}`);
  }

  async images(): Promise<string[]> {
    const all = await this.call<{ RepoTags?: string[] | null }[]>("GET", "/images/json");
    const tags = all.flatMap(({ RepoTags }) => RepoTags ?? []);
    return tags
      .filter((tag) => tag.startsWith(this.#tagPrefix))
      .map((tag) => tag.slice(this.#tagPrefix.length).replace("-", ":"));
  }

  async removeImage(digest: string): Promise<void> {
    await callEngine(this.socket, "DELETE", `/images/${this.tagOf(digest)}`).catch(ifMissing);
  }

  /** Creates the container of a bundle and returns its ID. */
  async create(bundle: string, unit: string, config: object, signal: AbortSignal): Promise<string> {
    const json = { ...config, Labels: { [OWNER_LABEL]: this.#owner, "flotilla.unit": unit } };
    const path = `/containers/create?name=${this.#namePrefix}${bundle}`;
    return (await this.call<{ Id: string }>("POST", path, { json, signal })).Id;
  }

  /** Lists the owner's containers. The name counts too, because `docker commit` copies labels. */
  async containers(signal: AbortSignal): Promise<{ id: string; bundle: string }[]> {
    const filters = JSON.stringify({ label: [`${OWNER_LABEL}=${this.#owner}`] });
    const path = `/containers/json?all=1&filters=${encodeURIComponent(filters)}`;
    const listed = await this.call<{ Id: string; Names: string[] }[]>("GET", path, { signal });
    const prefix = `/${this.#namePrefix}`;
    return listed.flatMap(({ Id: id, Names }) =>
      Names.filter((name) => name.startsWith(prefix)).map((name) => ({
        id,
        bundle: name.slice(prefix.length),
      })),
    );
  }

  async removeContainer(id: string, signal: AbortSignal): Promise<void> {
    const path = `/containers/${id}?force=1&v=1`;
    await callEngine(this.socket, "DELETE", path, { signal }).catch(ifMissing);
  }
}
