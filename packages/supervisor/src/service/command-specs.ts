import type { ContainerSection, ExecCommand, PodSection } from "@flotilla/units";
import { containerProcess, enteringProcess } from "../container/container-process.js";
import { CONTAINER_COMMAND } from "../container/image-settings.js";
import { hookProcess, isHookCommand } from "../container/lifecycle-hooks.js";
import { POD_COMMAND, podProcess } from "../container/pod-process.js";
import { visibleFiles } from "../container/private-credentials.js";
import { isReloadCommand } from "../container/reload.js";
import { WrittenFiles } from "../preparation/files.js";
import type { Prepared } from "../preparation/hook.js";
import type { ProcessSpec, Sandbox } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { type Account, accountOf } from "./account.js";
import { PrivateTmp } from "./private-tmp.js";
import { type CommandContext, processSpec } from "./process-spec.js";
import type { ExecSection, ServiceSnapshot } from "./protocol.js";

/** Stream settings for ad hoc commands, which do not get the service's sockets. */
const NO_STREAMS = { StandardInput: "null", StandardOutput: "null", StandardError: "null" };

/** The settings of an activation that its commands depend on. */
export interface CommandSources
  extends Omit<CommandContext, "account" | "privateTmp" | "preparedEnvironment" | "preparedFiles"> {
  /** Set for a container unit. Only its main process, its hooks and `exec` run in the container. */
  readonly container?: ContainerSection | undefined;
  /** Set for a pod. Its main process holds the namespaces. */
  readonly pod?: PodSection | undefined;
  /** The results of the preparation hooks. */
  readonly prepared?: () => Prepared | undefined;
}

/** Turns the commands of one activation into processes for the runtime. */
export class CommandSpecs {
  #options: CommandSources;
  readonly #group: string;
  readonly #isAdopted: boolean;
  #account: Promise<Account> | undefined;
  #files: Promise<WrittenFiles> | undefined;

  /** `group` is the namespace group whose /tmp the commands use. */
  constructor(options: CommandSources, group: string, isAdopted: boolean) {
    this.#options = options;
    this.#group = group;
    this.#isAdopted = isAdopted;
  }

  /** Applies new settings to later commands. */
  redefine(options: CommandSources): void {
    this.#options = options;
    this.#account = undefined;
  }

  /** Returns the process of one of the unit's own commands. */
  async ofUnit(
    sandbox: Sandbox,
    section: ExecSection,
    command: ExecCommand,
    snapshot: ServiceSnapshot,
  ): Promise<ProcessSpec> {
    const { container, pod, settings, prepared } = this.#options;
    if (command === CONTAINER_COMMAND) return this.#containerSpec(sandbox);
    if (isHookCommand(command)) return hookProcess(command, prepared?.());
    if (container && isReloadCommand(command)) {
      return enteringProcess(this.#options, container, command);
    }
    if (pod && command === POD_COMMAND) return podProcess(pod, settings, prepared?.());
    return this.#specOf(sandbox, section, command, snapshot);
  }

  /** Returns the process of an ad hoc command, or undefined if there is nowhere to run it. */
  async adHoc(
    sandbox: Sandbox,
    command: ExecCommand,
    snapshot: ServiceSnapshot,
  ): Promise<ProcessSpec | undefined> {
    const { container, pod } = this.#options;
    // A pod has no file system of its own, so the command would run on the host.
    if (pod || (container && snapshot.mainPid === 0)) return undefined;
    if (container) return enteringProcess(this.#options, container, command);
    const settings = this.#options.settings.with("Service", NO_STREAMS);
    return this.#specOf(sandbox, "ExecReload", command, snapshot, settings);
  }

  async #specOf(
    sandbox: Sandbox,
    section: ExecSection,
    command: ExecCommand,
    snapshot: ServiceSnapshot,
    settings = this.#options.settings,
  ): Promise<ProcessSpec> {
    const context = await this.#context(sandbox, settings, this.#options.prepared?.());
    // The hooks' variables and mounts are for the container. Its commands on the host get credentials.
    const onHost = this.#options.container && {
      preparedEnvironment: undefined,
      preparedFiles: async () => (await context.preparedFiles(undefined))?.withoutMounts(),
    };
    return processSpec({ ...context, ...onHost }, sandbox, section, command, snapshot);
  }

  async #containerSpec(sandbox: Sandbox): Promise<ProcessSpec> {
    const { container, settings } = this.#options;
    const prepared = this.#options.prepared?.();
    if (!container || !prepared?.image) throw new Error("its image has not been prepared");
    const context = await this.#context(sandbox, settings, prepared);
    return containerProcess(context, sandbox, container, { ...prepared, image: prepared.image });
  }

  async #context(
    sandbox: Sandbox,
    settings: UnitSettings,
    prepared: Prepared | undefined,
  ): Promise<CommandContext> {
    this.#account ??= accountOf(this.#options.service, settings, sandbox);
    const account = await this.#account;
    const privateTmp = new PrivateTmp(settings, this.#group);
    return {
      ...this.#options,
      settings,
      account,
      privateTmp,
      preparedEnvironment: prepared?.environment,
      preparedFiles: async (owner) => {
        if (!prepared?.files) return undefined;
        const isAdopted = this.#isAdopted;
        const files = visibleFiles(prepared.files, this.#options.container);
        this.#files ??= WrittenFiles.write(files, settings, { owner, isAdopted });
        return this.#files;
      },
    };
  }
}
