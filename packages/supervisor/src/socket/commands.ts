import { strict as assert } from "node:assert";
import { randomUUID } from "node:crypto";
import type { ExecCommand, ServiceSection } from "@flotilla/units";
import type { ProcessExit } from "../runtime.js";
import { Activation } from "../service/activation.js";
import { CleanupPaths } from "../service/cleanup-paths.js";
import { Credentials } from "../service/credentials.js";
import { describeExit, exitResult } from "../service/exit-status.js";
import type { ServiceEvent, ServiceSnapshot } from "../service/protocol.js";
import { stateOf } from "../target-unit.js";
import type { ServiceResult } from "../types.js";
import type { UnitContext, UnitDefinition } from "../unit.js";

/** The commands that run before and after a socket is opened and closed. */
export type SocketCommandKey = "ExecStartPre" | "ExecStartPost" | "ExecStopPre" | "ExecStopPost";

/** A placeholder: socket commands get no service state. */
const SNAPSHOT: ServiceSnapshot = {
  ...stateOf("dead", 0),
  active: "activating",
  sub: "start-pre",
  controlPid: 0,
  statusErrno: 0,
  reloadResult: "success",
  startLimitHit: false,
};

export function commandsOf(
  { settings }: UnitDefinition,
  key: SocketCommandKey,
): readonly ExecCommand[] {
  return settings.typed<readonly ExecCommand[]>("Socket", [key]).flat();
}

/** Runs one list of socket commands like a service's. Leftover processes are killed at the end. */
export class SocketCommands {
  readonly #context: UnitContext;
  readonly #service: ServiceSection;
  readonly #timeoutMs: number;
  readonly #activation: Activation;
  readonly #log: (message: string) => void;
  readonly #exits = new Map<number, ProcessExit>();
  #wake: () => void = () => {};
  #cancelTimer: (() => void) | undefined;
  #isTimedOut = false;
  #isEnding = false;

  constructor(definition: UnitDefinition, context: UnitContext, log: (message: string) => void) {
    const { model, settings } = definition;
    assert(model.service && model.socket, "a socket's definition tells how its commands are run");
    this.#context = context;
    this.#service = model.service;
    this.#timeoutMs = model.socket.timeoutMs;
    this.#log = log;
    const { name } = model.name;
    const { clock, environment, triggering } = context;
    this.#activation = new Activation({
      name,
      service: model.service,
      settings,
      clock,
      environment,
      log: context.log,
      logLines: context.logLines,
      roomInLog: context.roomInLog,
      invocationId: randomUUID().replaceAll("-", ""),
      credentials: new Credentials(settings, false),
      cleanupPaths: new CleanupPaths(triggering.directory, name, log),
      cause: () => ({}),
      listeners: () => [],
      slices: context.slicesAround(definition),
      groups: context.groups,
      post: (event) => this.#take(event),
    });
  }

  /** Runs the commands in order. Resolves to the first failure, or to `success`. */
  async run(commands: readonly ExecCommand[]): Promise<ServiceResult> {
    try {
      await this.#activation.open(this.#context.runtime);
      for (const [number, command] of commands.entries()) {
        if (this.#isEnding) return "success";
        const result = await this.#runOne(command, number);
        if (result !== "success" && !command.ignoreFailure) return result;
      }
      return "success";
    } catch (error) {
      this.#log(`Failed to run socket commands: ${(error as Error).message}`);
      return "resources";
    } finally {
      this.#cancelTimer?.();
      await this.#activation.release(false);
    }
  }

  /** Kills the running command and skips the rest. */
  end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#kill([this.#service.killSignal, "SIGCONT"]);
  }

  async #runOne(command: ExecCommand, number: number): Promise<ServiceResult> {
    this.#arm(() => {
      this.#isTimedOut = true;
      this.#kill([this.#service.killSignal, "SIGCONT"]);
    });
    const request = { section: "ExecStartPre", command, number } as const;
    const exit = await this.#endOf(await this.#activation.spawn(request, SNAPSHOT));
    if (this.#isTimedOut) return "timeout";
    const result = exitResult(exit, "command", this.#service.successExitStatus);
    if (result !== "success") this.#log(`${command.path} exited: ${describeExit(exit)}`);
    return result;
  }

  #take(event: ServiceEvent): void {
    if (event.type === "notify") for (const one of event.descriptors ?? []) one.close();
    if (event.type !== "exited") return;
    this.#exits.set(event.pid, event.exit);
    this.#wake();
  }

  async #endOf(pid: number): Promise<ProcessExit> {
    for (;;) {
      const exit = this.#exits.get(pid);
      if (exit) return exit;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #kill(signals: readonly string[]): void {
    this.#arm(() => this.#kill(["SIGKILL"]));
    void this.#activation.processes?.kill(undefined, signals);
  }

  #arm(run: () => void): void {
    this.#cancelTimer?.();
    if (!Number.isFinite(this.#timeoutMs)) return;
    this.#cancelTimer = this.#context.clock.setTimer(this.#timeoutMs, run);
  }
}
