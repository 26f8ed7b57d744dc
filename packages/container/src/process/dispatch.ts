import type { EngineHost } from "../engine/host.js";
import type { EngineLauncher } from "../engine/launcher.js";
import { ContainerError } from "../errors.js";
import type { KeptProcess } from "../helper/kept.js";
import type { ImageHost } from "../image/host.js";
import { ImageLauncher } from "../image/launcher.js";
import { PodLauncher } from "../image/pod.js";
import { type ImageSandbox, NOTIFY_SOCKET } from "../image/start.js";
import type { ProcessSpec } from "../runtime.js";
import type { Launch, Launcher } from "./sandbox.js";

/** Routes each process to its launcher: an image container, the host or a root directory. */
export class DispatchingLauncher implements Launcher {
  readonly makesCgroups: boolean;
  /** Takes the place of crun or runc for image containers, if the runtime has a Docker Engine. */
  readonly external: EngineLauncher | undefined;
  readonly #default: Launcher;
  readonly #host: ImageHost | undefined;
  readonly #sandbox: ImageSandbox;
  #images: ImageLauncher | undefined;
  #pod: PodLauncher | undefined;

  constructor(
    fallback: Launcher,
    host: ImageHost | undefined,
    { engine, ...sandbox }: ImageSandbox & { readonly engine: EngineHost | undefined },
  ) {
    this.external = engine?.launcher(sandbox);
    this.makesCgroups = fallback.makesCgroups;
    this.#default = fallback;
    this.#host = host;
    this.#sandbox = sandbox;
  }

  get runsImage(): boolean {
    return this.#images?.hasContainer ?? false;
  }

  notifyPath(hostPath: string): string {
    return this.#default.notifyPath(hostPath);
  }

  async launch(spec: ProcessSpec): Promise<Launch> {
    if (spec.pod !== undefined && this.external) {
      throw new ContainerError("engine-refused", "a Docker Engine cannot run pods");
    }
    if (spec.pod !== undefined) return this.#podLauncher().launch(spec, spec.pod);
    if (spec.container === undefined) return this.#default.launch(spec);
    if (this.external) return this.external.launch(spec, spec.container);
    return this.#imageLauncher().launch(this.#withContainerSocket(spec), spec.container);
  }

  exiting(pid: number): Promise<void> | undefined {
    return (this.external ?? this.#images)?.exiting(pid);
  }

  async adopt(processes: readonly KeptProcess[]): Promise<void> {
    await this.#default.adopt(processes);
    if (this.external) return this.external.adopt(processes);
    if (!(await this.#host?.bundles.existing())) return;
    await Promise.all([
      this.#imageLauncher().adopt(processes),
      this.#podLauncher().adopt(processes),
    ]);
  }

  async delete(): Promise<void> {
    await this.external?.delete();
    await this.#images?.delete();
    await this.#pod?.delete();
    await this.#default.delete();
  }

  #imageLauncher(): ImageLauncher {
    this.#images ??= new ImageLauncher(this.#imageHost(), this.#sandbox);
    return this.#images;
  }

  #podLauncher(): PodLauncher {
    this.#pod ??= new PodLauncher(this.#imageHost(), this.#sandbox.id);
    return this.#pod;
  }

  #imageHost(): ImageHost {
    if (this.#host === undefined) {
      const message = `cannot run the container of ${this.#sandbox.id}: install crun or runc`;
      throw new ContainerError("no-oci-runtime", message);
    }
    return this.#host;
  }

  /** Points NOTIFY_SOCKET to the path at which a container finds the sandbox's socket. */
  #withContainerSocket(spec: ProcessSpec): ProcessSpec {
    const { notify } = this.#sandbox;
    if (notify === undefined || spec.environment["NOTIFY_SOCKET"] !== notify) return spec;
    return { ...spec, environment: { ...spec.environment, NOTIFY_SOCKET } };
  }
}
