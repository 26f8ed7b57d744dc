import { isActiveDeployment } from "@flotilla/client/internal";
import { podNameOf } from "@flotilla/units/internal";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { modelOf } from "../../../state/placement/ties.js";
import { type Desired, encodeRecord } from "../../../state/records.js";
import { runOf, staysFinished } from "../../../state/runs/run.js";
import { portClaimsOf } from "../../../state/units/port-claims.js";
import { TrackedNames } from "../../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../../state/view/unreadable.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { templateOf } from "../plan/names.js";
import { isMoving } from "../plan/rollout-phase.js";
import type { DeploymentControllerOptions } from "./options.js";

type Options = Pick<
  DeploymentControllerOptions,
  "store" | "keys" | "view" | "models" | "log" | "deployments"
>;

/** The ID of this controller's requests. It starts no pod that a user or a deployment has stopped. */
const OWN_REQUEST = "idle";

/**
 * Stops a project's pod while none of its containers is meant to run, so that its published ports are
 * free, as those of a stopped container are. It starts the pod again as soon as a container needs it.
 */
export class IdlePodController implements Controller {
  readonly #options: Options;
  readonly #pods: TrackedNames;
  readonly #attempts: Attempts;

  constructor(options: Options) {
    const { view, log } = options;
    const isPod = (name: string): boolean => podNameOf(name) !== undefined && view.units.has(name);
    this.#options = options;
    this.#pods = new TrackedNames(view, "units", isPod);
    this.#attempts = new Attempts("stop or start the idle pod", log);
  }

  run(leadership: number): Promise<number | undefined> {
    return this.#attempts.each([...this.#pods.current()], async (pod) => {
      const state = this.#nextState(pod);
      if (state !== undefined) await this.#request(pod, state, leadership);
      return undefined;
    });
  }

  /** Returns the desired state that a pod must get, or undefined if it keeps its own. */
  #nextState(pod: string): Desired | undefined {
    const { view } = this.#options;
    const { state, request } = view.desired.get(pod)?.value ?? {};
    const isIdle = this.#containersOf(pod).every((container) => this.#isAtRest(container));
    const stops = state === "launched" && isIdle && this.#mayStop(pod);
    const starts = state === "loaded" && request === OWN_REQUEST && !isIdle;
    if (!stops && !starts) return undefined;

    if (unreadableOfUnit(view, pod)) return undefined;
    return stops ? "loaded" : "launched";
  }

  #containersOf(pod: string): string[] {
    const { view, models } = this.#options;
    const containers = modelOf(pod, view, models)?.pod?.containers ?? [];
    return containers.map(({ model }) => model.name.name);
  }

  #isAtRest(container: string): boolean {
    const run = runOf(this.#options.view, container);
    if (run.type === "stopped") return run.by !== "machine" && run.isConfirmed;
    return run.type === "created" || staysFinished(run);
  }

  #mayStop(pod: string): boolean {
    const { view, models, deployments } = this.#options;
    const file = view.units.get(pod)?.value;
    if (file === undefined) return false;
    const { model, compose, isComposeService } = models.get(pod, file);
    if (!model?.pod || !compose || !isComposeService) return false;
    if (portClaimsOf(model).length === 0) return false;

    // An update must see its containers fail. It would take a stopped pod for the user's wish.
    if (isMoving(view.rollouts.get(templateOf(pod))?.value)) return false;
    return !deployments.list(compose.project).some(({ record }) => isActiveDeployment(record));
  }

  /** Changes the pod alone. A container follows its pod unless its own record is written too. */
  async #request(pod: string, state: Desired, leadership: number): Promise<void> {
    const { keys, view } = this.#options;
    const records = [pod, ...this.#containersOf(pod)].flatMap((name) => {
      const stored = view.desired.get(name);
      if (stored === undefined) return [];
      const value = name === pod ? { ...stored.value, state, request: OWN_REQUEST } : stored.value;
      return { key: keys.desired(name), modRevision: stored.modRevision, value };
    });

    await commit(this.#options, leadership, {
      compare: records.map(({ key, modRevision }) => unchanged(key, modRevision)),
      success: records.map(({ key, value }) => putOp(key, encodeRecord("desired", value))),
    });
  }
}
