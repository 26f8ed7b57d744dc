import type { DeploymentInfo } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import type { ConvertedService } from "@flotilla/compose/convert";
import { goalOf, type UpSettings } from "@flotilla/deploy/internal";
import type { Context } from "../../../command-context.js";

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
    { note }: Pick<Context, "note">,
    services: readonly Pick<ConvertedService, "dependencies">[],
    options: UpSettings,
  ) {
    const needed = services
      .flatMap(({ dependencies }) => dependencies)
      .filter(({ state }) => state !== "started");
    this.#note = note;
    this.#needed = new Set(needed.map(({ service }) => service));
    // A user who has asked to wait knows the choice.
    this.#isWanted = options.wait === undefined && goalOf(options) === "ready";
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
    this.#note(
      "  hint: with --no-wait, up exits once the containers have started; FLOTILLA_WAIT=false makes that the default",
    );
  }
}
