import { spawn } from "node:child_process";
import { once } from "node:events";
import {
  closeSync,
  existsSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { canCreateNetworks, type TestHost } from "./namespaces.js";
import { waitFor } from "./wait-for.js";

/** The Debian tree with Docker that scripts/unpack-docker.sh makes. */
export const DOCKER_ROOT: string =
  process.env["DOCKER_ROOT"] ||
  fileURLToPath(new URL("../../../.cache/docker-root", import.meta.url));
const DOCKER = `${DOCKER_ROOT}/usr`;
const CGROUPS = "/sys/fs/cgroup";

/** A program that serves the Docker Engine API. */
export type EngineKind = "podman" | "dockerd";

/** The engines that can be started here. Only `*.full.test.ts` files use dockerd. */
export function engineKinds(): EngineKind[] {
  const needed = ["/usr/bin/podman", "/usr/sbin/runc", "/usr/sbin/iptables", "/bin/busybox"];
  if (!needed.every((path) => existsSync(path)) || !canCreateNetworks()) return [];
  return existsSync(`${DOCKER}/sbin/dockerd`) ? ["podman", "dockerd"] : ["podman"];
}

/**
 * A container engine with its own socket, storage, configuration and /run, in a test host's network
 * namespace. It shares the caller's PID namespace.
 */
export class TestEngine implements AsyncDisposable {
  readonly socket: string;
  readonly #directory = mkdtempSync(join(tmpdir(), "flotilla-engine-"));
  readonly #kind: EngineKind;
  /** Keeps the mount namespace, so that containers can outlive the engine's process. */
  readonly #holder;
  #process: ReturnType<typeof spawn> | undefined;

  private constructor(kind: EngineKind, host: TestHost) {
    this.#kind = kind;
    this.socket = join(this.#directory, "engine.sock");
    // Secrets are bind-mounted from the caller's /run or /dev/shm, so only the engines' paths are hidden.
    const hidden = "/run/containerd /run/containers /run/docker /run/libpod /run/netns /run/runc";
    const others = "/run/cdi /run/dbus /run/systemd /var/lib /opt";
    const hide = `for d in ${hidden} ${others}; do mkdir -p $d && mount -t tmpfs tmpfs $d || exit; done`;
    const [command = "", ...args] = host.enter;
    // Docker's programs need the libraries of their own tree. All other paths stay the caller's.
    const replace = 'for d in /etc/alternatives /usr; do mount --bind "$0$d" $d || exit; done';
    const steps = [hide, ...(kind === "dockerd" ? [replace] : []), "mount --make-rshared /"];
    const shell = ["sh", "-c", `${steps.join("; ")}; echo; exec cat`, DOCKER_ROOT];
    this.#holder = spawn(command, [...args, "unshare", "--mount", ...shell], {
      stdio: ["pipe", "pipe", "inherit"],
    });
  }

  static async start(kind: EngineKind, host: TestHost): Promise<TestEngine> {
    const engine = new TestEngine(kind, host);
    try {
      await Promise.race([once(engine.#holder.stdout, "data"), once(engine.#holder, "exit")]);
      await engine.resume();
      return engine;
    } catch (error) {
      await engine[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The ID of the process that serves the API. */
  get pid(): number {
    return this.#process?.pid ?? Number.NaN;
  }

  /** Prefix this to a command to run it in the engine's namespaces. */
  get enter(): readonly string[] {
    return ["nsenter", "--target", String(this.#holder.pid), "--net", "--uts", "--mount"];
  }

  /** The environment of the engine and its clients. */
  get environment(): Readonly<Record<string, string>> {
    return {
      PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
      HOME: this.#directory,
      CONTAINERS_CONF: join(this.#directory, "containers.conf"),
      // Some kernels lack this table, which only guards against other hosts on the network.
      DOCKER_INSECURE_NO_IPTABLES_RAW: "1",
    };
  }

  /** Calls the API and returns the parsed response. Rejects if it is an error. */
  call(method: string, path: string, json?: object): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const headers = { "content-type": "application/json" };
      const options = { socketPath: this.socket, method, path, headers, agent: false };
      const outgoing = request(options, (response) => {
        const isOk = (response.statusCode ?? 0) < 300;
        text(response)
          .then((body) => (isOk ? resolve(body && JSON.parse(body)) : reject(new Error(body))))
          .catch(reject);
      });
      outgoing.on("error", reject).end(json && JSON.stringify(json));
    });
  }

  /** The names of all containers. */
  async containers(): Promise<string[]> {
    const all = (await this.call("GET", "/containers/json?all=1")) as { Names: string[] }[];
    return all.flatMap(({ Names }) => Names.map((name) => name.slice(1))).sort();
  }

  /** Kills the process that serves the API. Containers keep running. */
  async kill(): Promise<void> {
    const running = this.#process;
    this.#process = undefined;
    if (running?.kill("SIGKILL")) await once(running, "exit");
    // dockerd's containerd dies with it, but may remain as a zombie that passes for a running one.
    for (const name of ["engine.sock", "run/containerd/containerd.pid"]) {
      rmSync(join(this.#directory, name), { force: true });
    }
  }

  /** Kills the engine and its containers, as a power loss does, and starts the engine again. */
  async reboot(): Promise<void> {
    const running = (await this.call("GET", "/containers/json")) as { Id: string }[];
    const details = await Promise.all(
      running.map(({ Id }) => this.call("GET", `/containers/${Id}/json`)),
    );
    await this.kill();
    for (const { State } of details as { State: { Pid: number } }[]) {
      if (State.Pid > 0) attempt(() => process.kill(State.Pid, "SIGKILL"));
    }
    await this.resume();
  }

  /** Starts the process that serves the API, unless it runs. */
  async resume(): Promise<void> {
    if (this.#process !== undefined) return;
    const logFile = join(this.#directory, "log");
    const log = openSync(logFile, "a");
    const command = this.#kind === "podman" ? this.#podman() : this.#dockerd();
    const [program = "", ...args] = [...this.enter, ...command];
    const started = spawn(program, args, { env: this.environment, stdio: ["ignore", log, log] });
    closeSync(log);
    this.#process = started;
    await waitFor(this.#kind, () => started.exitCode !== null || this.call("GET", "/version"));
    if (started.exitCode !== null) throw new Error(readFileSync(logFile, "utf8").slice(-2_000));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const names = await this.containers().catch(() => []);
    await Promise.allSettled(
      names.map((name) => this.call("DELETE", `/containers/${name}?force=1`)),
    );
    await this.kill();
    // conmon, containerd and the shims detach from the engine, but stay in its mount namespace.
    await killMountNamespaceOf(String(this.#holder.pid));
    for (const tree of ["", ...readdirSync(CGROUPS)]) {
      removeCgroup(join(CGROUPS, tree, basename(this.#directory)));
    }
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }

  #podman(): string[] {
    const at = (name: string): string => join(this.#directory, name);
    const settings = [
      "[engine]",
      'lock_type = "file"',
      "[network]",
      `network_config_dir = "${at("networks")}"`,
    ];
    writeFileSync(at("containers.conf"), settings.join("\n"));
    return [
      "podman",
      "--root",
      at("root"),
      "--runroot",
      at("run"),
      "--tmpdir",
      at("tmp"),
      "--cgroup-manager=cgroupfs",
      "--events-backend=file",
      "--runtime=runc",
      "system",
      "service",
      "--time=0",
      `unix://${this.socket}`,
    ];
  }

  #dockerd(): string[] {
    const at = (name: string): string => join(this.#directory, name);
    writeFileSync(at("daemon.json"), "{}");
    // Without --containerd, dockerd starts its own: the hidden /run/containerd has no socket.
    return [
      "dockerd",
      "--data-root",
      at("root"),
      "--exec-root",
      at("run"),
      "--pidfile",
      at("pid"),
      "--config-file",
      at("daemon.json"),
      "--host",
      `unix://${this.socket}`,
      "--live-restore",
      "--exec-opt=native.cgroupdriver=cgroupfs",
      "--bip=172.30.0.1/24",
      `--cgroup-parent=/${basename(this.#directory)}`,
    ];
  }
}

function attempt<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}

function mountNamespace(pid: string): string | undefined {
  return attempt(() => readlinkSync(`/proc/${pid}/ns/mnt`));
}

/** Kills every process in the mount namespace of this one, unless that is ours. */
async function killMountNamespaceOf(holder: string): Promise<void> {
  // Keeps the namespace alive. Once it is freed, the next new one, in any test, gets its number.
  const held = attempt(() => openSync(`/proc/${holder}/ns/mnt`, "r"));
  if (held === undefined) return;
  try {
    const namespace = readlinkSync(`/proc/self/fd/${held}`);
    if (namespace === mountNamespace("self")) return;
    await waitFor("the engine's processes to exit", () => {
      const left = readdirSync("/proc").filter((pid) => mountNamespace(pid) === namespace);
      for (const pid of left) attempt(() => process.kill(Number(pid), "SIGKILL"));
      return left.length === 0;
    });
  } finally {
    closeSync(held);
  }
}

function removeCgroup(path: string): void {
  for (const entry of attempt(() => readdirSync(path, { withFileTypes: true })) ?? []) {
    if (entry.isDirectory()) removeCgroup(join(path, entry.name));
  }
  attempt(() => rmdirSync(path));
}
