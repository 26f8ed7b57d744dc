import type { Helper } from "../helper/client.js";
import { processSettings } from "../process/settings.js";

/** Cannot collide with a caller's sandbox: it is not a valid unit name, but has no NUL. */
const SANDBOX = "//oci";

const OUTPUT_CREDIT = 1 << 20;

/** A program that {@link RuntimeCommands.start} started. It is killed if the daemon exits. */
export interface Command {
  readonly pid: number;
  /** Resolves when it has exited. */
  readonly succeeded: Promise<boolean>;
  /** Kills it and waits for its exit. */
  kill(): Promise<void>;
}

/** Runs the container runtime's short commands through the helper, outside any unit's sandbox. */
export class RuntimeCommands {
  /** Arguments before every subcommand. */
  readonly global: readonly string[];
  readonly #path: string;
  readonly #detachMounts: readonly string[];
  readonly #helper: () => Promise<Helper>;
  readonly #attached = new WeakMap<Helper, Promise<void>>();
  /** Receives the output of each started program, by PID. */
  readonly #readers = new Map<number, (text: string) => void>();

  constructor(options: {
    path: string;
    global: readonly string[];
    detachMounts: readonly string[];
    helper: () => Promise<Helper>;
  }) {
    this.#path = options.path;
    this.global = options.global;
    this.#detachMounts = options.detachMounts;
    this.#helper = options.helper;
  }

  /** Runs one command to its end; true when it succeeded. */
  async run(command: readonly string[]): Promise<boolean> {
    const helper = await this.#attachedHelper();
    const settings = processSettings({
      path: this.#path,
      argv: [this.#path, ...this.global, ...command],
      environment: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" },
    });
    for (const mount of this.#detachMounts) settings.push("detach-mount", mount);
    return new Promise((resolve, reject) => {
      const events = {
        executed: () => {},
        exited: (status: number) => resolve(status === 0),
      };
      helper.exec(SANDBOX, settings, events).catch(reject);
    });
  }

  /** Starts any program. `onOutput` gets its standard output and standard error. */
  async start(
    program: { readonly path: string; readonly argv: readonly string[] },
    onOutput: (text: string) => void,
  ): Promise<Command> {
    const helper = await this.#attachedHelper();
    const exit = Promise.withResolvers<boolean>();
    let isRunning = true;
    const pid = await helper.exec(SANDBOX, processSettings({ ...program, environment: {} }), {
      started: (started) => this.#readers.set(started, onOutput),
      executed: (failure) => failure && onOutput(failure.message),
      exited: (status) => {
        isRunning = false;
        exit.resolve(status === 0);
      },
    });
    const succeeded = exit.promise.finally(() => this.#readers.delete(pid));
    const kill = async (): Promise<void> => {
      // It fails only if the process has just exited or the helper is lost.
      if (isRunning) await helper.request("signal", SANDBOX, [String(pid), "9"]).catch(() => {});
      await succeeded;
    };
    return { pid, succeeded, kill };
  }

  async #attachedHelper(): Promise<Helper> {
    const helper = await this.#helper();
    const attached = this.#attached.get(helper) ?? this.#attach(helper);
    this.#attached.set(helper, attached);
    await attached;
    return helper;
  }

  async #attach(helper: Helper): Promise<void> {
    await helper.addSandbox(
      SANDBOX,
      { track: "none", notify: "", credit: OUTPUT_CREDIT, clone: false },
      {
        output: (pid, _stream, data) => {
          this.#readers.get(pid)?.(String(data));
          helper.credit(SANDBOX, data.length);
        },
        notify: () => {},
        warning: () => {},
        empty: () => {},
        lost: () => {},
      },
    );
  }
}
