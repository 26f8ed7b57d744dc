import { ContainerError } from "../errors.js";
import type { KeptProcess } from "../helper/kept.js";
import type { ImageHost } from "../image/host.js";
import { ImageLauncher } from "../image/launcher.js";
import { type ImageSandbox, NOTIFY_SOCKET } from "../image/start.js";
import type { ProcessSpec } from "../runtime.js";
import { processLauncher } from "./launcher.js";
import type { Launch, Launcher } from "./sandbox.js";

/** Sends each process to its place: an image container, the host, or the sandbox's default. */
export class DispatchingLauncher implements Launcher {
  readonly makesCgroups: boolean;
  readonly #default: Launcher;
  readonly #host: ImageHost | undefined;
  readonly #sandbox: ImageSandbox;
  #images: ImageLauncher | undefined;

  constructor(fallback: Launcher, host: ImageHost | undefined, sandbox: ImageSandbox) {
    this.makesCgroups = fallback.makesCgroups;
    this.#default = fallback;
    this.#host = host;
    this.#sandbox = sandbox;
  }

  notifyPath(hostPath: string): string {
    return this.#default.notifyPath(hostPath);
  }

  async launch(spec: ProcessSpec): Promise<Launch> {
    if (spec.container !== undefined) {
      return this.#imageLauncher().launch(this.#notifying(spec, NOTIFY_SOCKET), spec.container);
    }
    if (spec.outsideRoot)
      return processLauncher.launch(this.#notifying(spec, this.#sandbox.notify));
    return this.#default.launch(spec);
  }

  async adopt(processes: readonly KeptProcess[]): Promise<void> {
    await this.#default.adopt(processes);
    if (await this.#host?.bundles.existing()) await this.#imageLauncher().adopt(processes);
  }

  async delete(): Promise<void> {
    await this.#images?.delete();
    await this.#default.delete();
  }

  #imageLauncher(): ImageLauncher {
    if (this.#host === undefined) {
      const message = `cannot run the container of ${this.#sandbox.id}: install crun or runc`;
      throw new ContainerError("no-oci-runtime", message);
    }
    this.#images ??= new ImageLauncher(this.#host, this.#sandbox);
    return this.#images;
  }

  /** Points NOTIFY_SOCKET to the path at which this process finds the sandbox's socket. */
  #notifying(spec: ProcessSpec, path: string | undefined): ProcessSpec {
    const { notify } = this.#sandbox;
    if (notify === undefined || path === undefined) return spec;
    if (spec.environment["NOTIFY_SOCKET"] !== this.notifyPath(notify)) return spec;
    return { ...spec, environment: { ...spec.environment, NOTIFY_SOCKET: path } };
  }
}
