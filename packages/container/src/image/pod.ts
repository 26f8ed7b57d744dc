import { createHash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { ContainerError } from "../errors.js";
import type { KeptProcess } from "../helper/kept.js";
import { defaultHostname } from "../oci/launcher.js";
import { runtimeFailure } from "../oci/log.js";
import { type Step, stepsCommand } from "../oci/steps.js";
import type { Launch } from "../process/sandbox.js";
import { processSettings } from "../process/settings.js";
import type { ContainerSpec, PodSpec, ProcessSpec } from "../runtime.js";
import { Bundle } from "./bundle.js";
import { checkPodSpec } from "./check-spec.js";
import type { ImageHost } from "./host.js";
import { runtimeSysctls } from "./network.js";
import { StartFailure } from "./start-failure.js";
import { hasUserNamespaces } from "./support.js";

const STATE_FILE = "pod.json";
const SHM_BYTES = 64 * 2 ** 20;

/** A pod whose idle process runs or is starting. */
export interface RunningPod {
  readonly bundle: Bundle;
  readonly spec: PodSpec & { readonly hostname: string };
  /** All containers of a pod get this range of host IDs, so that they agree on who owns shared memory. */
  readonly firstId: number;
}

/** The pod of a container that is starting. */
export interface JoinedPod {
  /** Its idle process. */
  readonly pid: number;
  /** Holds the files in /etc that its containers share. */
  readonly bundle: Bundle;
  /** The host ID of root in its containers. */
  readonly rootId: number;
}

/**
 * Starts and adopts the idle process that holds a pod's namespaces. They belong to the host's user
 * namespace, and end with the last process in them, so nothing is left to unmount.
 */
export class PodLauncher {
  readonly #host: ImageHost;
  readonly #id: string;
  readonly #prefix: string;

  constructor(host: ImageHost, id: string) {
    this.#host = host;
    this.#id = id;
    this.#prefix = `pod-${createHash("sha256").update(id).digest("hex").slice(0, 16)}-`;
  }

  async launch({ tag }: ProcessSpec, given: PodSpec): Promise<Launch> {
    const host = this.#host;
    checkPodSpec(given);
    const directory = await host.bundles.path();
    if (host.pods.has(this.#id)) {
      throw new ContainerError("exists", `${this.#id} already runs a pod`);
    }
    const spec = { hostname: defaultHostname(this.#id), ...given };
    const bundle = Bundle.create(directory, this.#prefix);
    const pod = { bundle, spec, firstId: host.ids.allocate(this.#id) };
    host.pods.set(this.#id, pod);
    bundle.write(STATE_FILE, { spec, firstId: pod.firstId });
    const { network, hostname, shmSizeBytes = SHM_BYTES } = spec;
    const isolated = network === "none" ? "1" : "0";
    const steps = [
      ["unshare"],
      ["stage", bundle.stage],
      ...(typeof network === "object" ? [["network", network.namespacePath]] : []),
      ["pod", hostname, `mode=1777,size=${shmSizeBytes}`, isolated, bundle.pidFile],
    ];
    const command = stepsCommand(host, bundle.errorFile, steps);
    const settings = processSettings({ ...command, environment: {}, ...(tag && { tag }) });
    return {
      settings: [...settings, "pid-file", bundle.pidFile],
      explain: async (failure) =>
        failure.step === "RUNTIME" ? runtimeFailure(bundle.path, failure) : failure,
      finished: () => this.#finish(pod),
    };
  }

  /** Finds the pod that an earlier daemon started, and removes the bundle of one that has ended. */
  async adopt(processes: readonly KeptProcess[]): Promise<void> {
    const directory = await this.#host.bundles.path();
    for (const name of (await readdir(directory)).filter((one) => one.startsWith(this.#prefix))) {
      const bundle = new Bundle(join(directory, name));
      const pid = await bundle.pid();
      const process = processes.findLast((kept) => kept.pid === pid);
      if (process === undefined || process.hasEnded) {
        await bundle.remove();
        continue;
      }
      const saved = await readFile(join(bundle.path, STATE_FILE), "utf8");
      const pod: RunningPod = { ...JSON.parse(saved), bundle };
      this.#host.ids.reserve(pod.firstId);
      this.#host.pods.set(this.#id, pod);
      // The sandbox's deletion tries again.
      void process.exited.then(() => this.#finish(pod)).catch(() => {});
    }
  }

  /** Call it when the sandbox's processes are gone. */
  async delete(): Promise<void> {
    const pod = this.#host.pods.get(this.#id);
    if (pod !== undefined) await this.#finish(pod);
  }

  async #finish(pod: RunningPod): Promise<void> {
    const { pods, ids } = this.#host;
    await pod.bundle.remove();
    if (pods.get(this.#id) !== pod) return;
    pods.delete(this.#id);
    ids.release(pod.firstId);
  }
}

/** Gives a container the settings of its pod. Throws {@link StartFailure} if that does not run. */
export async function inPod(
  { pods }: ImageHost,
  id: string,
  own: ContainerSpec,
): Promise<{
  readonly container: ContainerSpec;
  readonly pod: JoinedPod;
  readonly firstId: number;
}> {
  const pod = pods.get(id);
  const pid = await pod?.bundle.pid();
  if (pod === undefined || !pid) throw new StartFailure("NAMESPACE", `pod ${id} is not running`);
  const { hostname, network, userNamespace = "auto", hosts = [], dns = {} } = pod.spec;
  const taken = new Set(own.mounts?.map(({ path }) => resolve(path)));
  const shared = pod.spec.mounts?.filter(({ path }) => !taken.has(resolve(path))) ?? [];
  const joined = {
    namespacePath: `/proc/${pid}/ns/net`,
    address: typeof network === "object" ? network.address : "127.0.1.1",
  };
  const container: ContainerSpec = {
    ...own,
    hostname,
    hosts,
    userNamespace:
      own.dockerDefaults && userNamespace === "auto"
        ? (own.userNamespace ?? "auto")
        : userNamespace,
    network: network === "host" ? network : joined,
    // The host's name servers cannot be reached without a network.
    dns: network === "none" ? { servers: [], search: [], options: [], ...dns } : dns,
    mounts: [...shared, ...(own.mounts ?? [])],
  };
  const rootId = userNamespace === "host" || !hasUserNamespaces() ? 0 : pod.firstId;
  return { container, pod: { pid, bundle: pod.bundle, rootId }, firstId: pod.firstId };
}

/** Enters a pod's IPC and UTS namespaces. The container runtime has no privileges to set their sysctls. */
export function podSteps(pid: number, container: ContainerSpec): Step[] {
  const sysctls = Object.entries(runtimeSysctls(container));
  return [["join", String(pid)], ...sysctls.map((pair) => ["sysctl", ...pair])];
}
