import type { DeploymentInfo } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import type { Context } from "../../../command-context.js";
import { foregroundOption, type UpOptions } from "../../../projects/up/options.js";

/** A wait counts as long after this time, in milliseconds. */
const LONG_MS = 10_000;

/** Names `--no-wait` once, if `up` waits long for a container that the option would not wait for. */
export class WaitHint implements Disposable {
  readonly #note: Context["note"];
  /** The services whose health or completion another one needs. Every `up` waits for those. */
  readonly #needed: ReadonlySet<string>;
  #isWanted: boolean;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    { note, output }: Pick<Context, "note" | "output">,
    needed: readonly string[],
    options: UpOptions,
  ) {
    const { wait, start, awaited } = options;
    this.#note = note;
    this.#needed = new Set(needed);
    const awaitsAll = start !== false && !awaited && foregroundOption(options) === undefined;
    // A user who has asked to wait knows the choice, and a script needs the result.
    this.#isWanted = wait === undefined && awaitsAll && Boolean(output.terminal);
  }

  /** Takes the deployment's next state. */
  observe(deployment: DeploymentInfo): void {
    if (this.#isWanted && this.#isAvoidable(deployment)) {
      this.#timer ??= setTimeout(() => this.#print(), LONG_MS);
    } else {
      this[Symbol.dispose]();
    }
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #isAvoidable(deployment: DeploymentInfo): boolean {
    const starting = deployment.containers.filter(({ status }) => status === "starting");
    if (!isActiveDeployment(deployment) || starting.length === 0) return false;
    return starting.every(({ service }) => !this.#needed.has(service));
  }

  #print(): void {
    this.#isWanted = false;
    this.#note("  hint: with --no-wait, up exits once the containers have started");
  }
}
