import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  mkdir,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  symlink,
  writeFile,
} from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { messageOf } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { parseCloudConfig } from "../config/parse.js";
import {
  type CallOptions,
  hasSameTags,
  type Provider,
  type Server,
  type ServerRequest,
  type ServerSize,
  type ServerTags,
} from "../providers/provider.js";
import { ProviderError } from "../providers/provider-error.js";
import { isPowered, powerOn } from "./boot.js";
import { removeCgroups } from "./cgroups.js";
import { type LocalSettings, readSettings } from "./settings.js";

/** The options of {@link createLocalProvider}. */
export interface LocalProviderOptions {
  /** `directory`, `subnet`, `cpus`, `memory`, and the list `daemonOptions`. All are optional. */
  readonly settings: Readonly<Record<string, string | readonly string[]>>;
  /** The command that starts flotillad. */
  readonly flotillad: readonly string[];
  /** The PATH of the servers. It must have ip and util-linux. */
  readonly path: string;
  /** Goes before each command, such as the way into the network namespace that gets the bridge. */
  readonly commandPrefix?: readonly string[];
}

const SERVER_ID = /^[\da-f]{12}$/;
const POWER_OFF_MS = 30_000;
const POLL_MS = 50;

/**
 * Returns a provider whose servers are namespaces on this host, joined by a bridge. They share the
 * host's files and are no security boundary. Of the user data it applies the `flotilla` section only.
 * All state is in the directory, so any process on the host can take over. Throws `invalid`.
 */
export function createLocalProvider(options: LocalProviderOptions): Provider {
  return new LocalProvider(options, readSettings(options.settings));
}

class LocalProvider implements Provider {
  readonly #options: LocalProviderOptions;
  readonly #settings: LocalSettings;

  constructor(options: LocalProviderOptions, settings: LocalSettings) {
    this.#options = options;
    this.#settings = settings;
  }

  /** Also creates the directory. Its absence later shows that another host is asking. */
  check(options?: CallOptions): Promise<ServerSize> {
    return attempt("check the host", options, async () => {
      const { directory, network, bridge, cpus, memoryBytes, flags } = this.#settings;
      const probe = ["unshare", "--net", "--uts", "--pid", "--fork", "--mount-proc"];
      await this.#run(...probe, "ip", "link", "add", "probe", "type", "bridge").catch(
        invalid("cannot create namespaces", "it needs root, iproute2 and util-linux"),
      );
      await this.#run(...this.#options.flotillad, "--print-config", ...flags).catch(
        invalid("flotillad refuses the daemon options", "see flotillad --help"),
      );
      const subnet = `${network}.0/24`;
      const routes = await Promise.all(
        ["match", "root"].map((relation) => this.#run("ip", "route", "show", relation, subnet)),
      );
      const taken = routes
        .flatMap((text) => text.split("\n"))
        .find((route) => /^\d/.test(route) && !route.includes(` dev ${bridge} `));
      if (taken !== undefined) {
        const message = `the subnet ${subnet} overlaps the route ${taken.trim()}`;
        throw new ProviderError("invalid", message, { hint: "give another --subnet" });
      }
      await makeDirectories(directory, 0o700);
      return { cpus, memoryBytes };
    });
  }

  list(owner: Omit<ServerTags, "request">, options?: CallOptions): Promise<Server[]> {
    return attempt("list the servers", options, async () => {
      const ids = (await this.#entries()).filter((name) => SERVER_ID.test(name));
      const servers = await Promise.all(ids.map((id) => this.#read(id)));
      return servers
        .filter((server) => server !== undefined)
        .filter(({ tags }) => tags.cluster === owner.cluster && tags.pool === owner.pool);
    });
  }

  create({ name, tags, userData }: ServerRequest, options?: CallOptions): Promise<Server> {
    return attempt(`create the server ${name}`, options, async () => {
      const { directory, network, bridge, cpus, memoryBytes, flags } = this.#settings;
      const { flotillad, commandPrefix = [], path: searchPath } = this.#options;
      const { plan } = parseCloudConfig(Buffer.from(userData));
      if (plan === undefined) throw new ProviderError("invalid", "the user data is invalid");
      const cluster = plan.cluster?.type === "token" ? plan.cluster : undefined;
      const id = randomBytes(6).toString("hex");
      const path = join(directory, id);
      // The rename makes the server appear together with its tags.
      await mkdir(`${path}.new`, { mode: 0o700 });
      const json = JSON.stringify({ name, tags });
      await writeFile(join(`${path}.new`, "server.json"), json, { flush: true });
      await writeFile(join(`${path}.new`, "join-token"), cluster?.token ?? "");
      await this.#run("mkfifo", join(`${path}.new`, "power"));
      await rename(`${path}.new`, path);
      const number = await this.#claimAddress(id);
      const command = [
        ...flotillad,
        "join",
        "-",
        "--foreground",
        `--data-dir=${join(path, "data")}`,
        `--capacity=cpu=${cpus},memory=${memoryBytes}`,
        ...Object.entries(cluster?.options ?? {}).map(([key, value]) => `--${key}=${value}`),
        ...flags,
      ];
      const host = { network, bridge, lock: directory, commandPrefix, searchPath };
      await powerOn({ ...host, path, name, number, command: cluster ? command : [] });
      return { id, name, tags, state: "running" };
    });
  }

  delete({ id, tags }: Pick<Server, "id" | "tags">, options?: CallOptions): Promise<void> {
    return attempt(`delete the server ${id}`, options, async () => {
      const server = SERVER_ID.test(id) ? await this.#read(id) : undefined;
      if (server === undefined) return;
      if (!hasSameTags(server.tags, tags)) {
        throw new ProviderError("invalid", `the server ${id} belongs to another pool or request`);
      }
      const path = join(this.#settings.directory, id);
      const deadline = performance.now() + POWER_OFF_MS;
      while (await isPowered(path, true)) {
        if (performance.now() > deadline) throw new Error("it does not power off");
        await sleep(POLL_MS, undefined, { signal: options?.signal });
      }
      await removeCgroups(join(path, "data"));
      // The server stays listed until its bulk is gone, so an interrupted deletion is repeated.
      await rm(join(path, "data"), { recursive: true, force: true });
      await this.#releaseAddress(id);
      await rm(path, { recursive: true, force: true });
    });
  }

  async #entries(): Promise<string[]> {
    const { directory } = this.#settings;
    const names = await readdir(directory).catch(unless("ENOENT"));
    if (names !== undefined) return names;
    throw new ProviderError("invalid", `${directory} does not exist on this host`, {
      hint: "a local pool works only while a manager on its host leads",
    });
  }

  async #read(id: string): Promise<Server | undefined> {
    const path = join(this.#settings.directory, id);
    const text = await readFile(join(path, "server.json"), "utf8").catch(unless("ENOENT"));
    if (text === undefined) return undefined;
    const { name, tags } = JSON.parse(text) as Pick<Server, "name" | "tags">;
    return { id, name, tags, state: (await isPowered(path)) ? "running" : "stopped" };
  }

  /** Each address in use is a symbolic link to its server. Creating one is atomic. */
  async #claimAddress(id: string): Promise<number> {
    const { directory, network } = this.#settings;
    for (let number = 2; number < 255; number++) {
      const link = symlink(id, join(directory, `${network}.${number}`));
      if (await link.then(() => true, unless("EEXIST"))) return number;
    }
    await rm(join(directory, id), { recursive: true });
    throw new ProviderError("quota", `the subnet ${network}.0/24 has no free address`);
  }

  async #releaseAddress(id: string): Promise<void> {
    for (const name of await this.#entries()) {
      const link = join(this.#settings.directory, name);
      if ((await readlink(link).catch(() => "")) === id) await rm(link, { force: true });
    }
  }

  async #run(...command: string[]): Promise<string> {
    const [program = "", ...args] = [...(this.#options.commandPrefix ?? []), ...command];
    const options = { env: { PATH: this.#options.path }, timeout: POWER_OFF_MS };
    return (await promisify(execFile)(program, args, options)).stdout;
  }
}

async function attempt<T>(
  what: string,
  options: CallOptions | undefined,
  work: () => Promise<T>,
): Promise<T> {
  options?.signal?.throwIfAborted();
  try {
    return await work();
  } catch (cause) {
    if (ProviderError.is(cause)) throw cause;
    throw new ProviderError("unavailable", `cannot ${what}: ${messageOf(cause)}`, { cause });
  }
}

function invalid(what: string, hint: string): (cause: unknown) => never {
  return (cause) => {
    const reason = (cause as { stderr?: string }).stderr?.split("\n")[0] || messageOf(cause);
    throw new ProviderError("invalid", `${what}: ${reason}`, { hint, cause });
  };
}

/** Returns a handler that rethrows every error but one. */
function unless(code: string): (error: unknown) => undefined {
  return (error) => {
    if ((error as NodeJS.ErrnoException).code !== code) throw error;
  };
}
