import type { KeyValue } from "@flotilla/kv";
import type { Logger } from "pino";
import type { ClusterView } from "../../state/cluster-view.js";
import type { RegistryKeys } from "../../state/keys.js";
import { hasExited, launchOf } from "../../state/launch.js";
import { encodeRecord, type StateRecord } from "../../state/records.js";
import { putOp, unchanged } from "../../state/registry.js";
import { TrackedNames } from "../../state/tracked-names.js";
import type { UnitModels } from "../../state/unit-models.js";
import { unreadableOfUnit } from "../../state/unreadable.js";
import { Attempts } from "../attempts.js";
import { commit } from "../commit.js";
import type { Controller } from "../engine.js";

/** The parts of the daemon that {@link ExitController} uses. */
export interface ExitControllerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly log: Logger;
}

/**
 * Records that a Compose container has exited successfully with no restart to come. Its state goes
 * with its machine, and without this record it would run again after a failover or a reboot.
 */
export class ExitController implements Controller {
  readonly #options: ExitControllerOptions;
  readonly #outdated: TrackedNames;
  readonly #attempts: Attempts;

  constructor(options: ExitControllerOptions) {
    this.#options = options;
    this.#attempts = new Attempts(options.log);
    this.#outdated = new TrackedNames(options.view, "states", (name) => this.#isOutdated(name));
  }

  run(leadership: number): Promise<number | undefined> {
    const names = [...this.#outdated.current()].filter((name) => this.#isOutdated(name));
    return this.#attempts.each(names, (name) => this.#toggle(name, leadership));
  }

  /** `flotilla restart` runs a container again within the same launch, which clears the record. */
  #isOutdated(name: string): boolean {
    const { view, models } = this.#options;
    const state = view.states.get(name)?.get(view.schedule.get(name)?.value.machine ?? "")?.value;
    if (state === undefined) return false;
    if (hasExited(view, name)) return state.active !== "inactive";
    if (!isExit(state, launchOf(view, name))) return false;
    const file = view.units.get(name)?.value;
    const { model, compose } = (file && models.get(name, file)) ?? {};
    // Jobs have their own record, and a pod's containers run wherever the pod does.
    const { container, service } = model ?? {};
    const isPlain = container !== undefined && !container.pod && service?.type !== "oneshot";
    return compose !== undefined && isPlain && service?.restart !== "always";
  }

  async #toggle(name: string, leadership: number): Promise<undefined> {
    const { keys, view } = this.#options;
    const desired = view.desired.get(name);
    const launch = launchOf(view, name);
    if (!desired || !launch || !this.#isOutdated(name) || unreadableOfUnit(view, name)) return;
    const { exited, ...rest } = desired.value;
    const record = exited === launch ? rest : { ...rest, exited: launch };
    await commit(this.#options, leadership, {
      compare: [unchanged(keys.desired(name), desired.modRevision)],
      success: [putOp(keys.desired(name), encodeRecord("desired", record))],
    });
  }
}

function isExit({ active, ended, notStarted }: StateRecord, launch: string | undefined): boolean {
  return active === "inactive" && launch !== undefined && ended === launch && !notStarted;
}
