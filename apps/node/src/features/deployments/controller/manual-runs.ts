import { isActiveDeployment } from "@flotilla/client/internal";
import { Attempts } from "../../../engine/attempts.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord } from "../../../state/records.js";
import { startsWithPod, timedRunOf } from "../../../state/runs/launch.js";
import { isFromFolder } from "../../../state/units/unit-models.js";
import { TrackedNames } from "../../../state/view/tracked-names.js";
import { unreadableOfUnit } from "../../../state/view/unreadable.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { isOnDemand } from "../../projects/index.js";
import { isJob } from "../plan/is-job.js";
import type { DeploymentControllerOptions } from "./options.js";

type Options = Pick<
  DeploymentControllerOptions,
  "store" | "keys" | "view" | "models" | "log" | "deployments"
>;

/**
 * Marks the run of a folder's job as a single one, if a command has started it and not the folder. The job
 * follows its group through MachineOf=, so it is no batch job, and would otherwise run again at each boot.
 */
export class ManualRunController implements Controller {
  readonly #options: Options;
  readonly #unmarked: TrackedNames;
  readonly #attempts: Attempts;

  constructor(options: Options) {
    const { view, log } = options;
    const isUnmarked = (name: string): boolean => this.#folderOfUnmarked(name) !== undefined;
    this.#options = options;
    this.#unmarked = new TrackedNames(view, "units", isUnmarked);
    this.#attempts = new Attempts("record the manual run of", log);
  }

  run(leadership: number): Promise<number | undefined> {
    return this.#attempts.each([...this.#unmarked.current()], async (name) => {
      if (this.#needsMark(name)) await this.#mark(name, leadership);
      return undefined;
    });
  }

  /** Returns the folder of a launched job that follows another unit, unless its run has a mark. */
  #folderOfUnmarked(name: string): string | undefined {
    const { view, models } = this.#options;
    const file = view.units.get(name)?.value;
    const isLaunched = view.desired.get(name)?.value.state === "launched";
    if (!file || !isLaunched || timedRunOf(view, name) || !isFromFolder(file.content)) {
      return undefined;
    }

    const { model, folder } = models.get(name, file);
    if (model === undefined || !isJob({ model }) || startsWithPod(model)) return undefined;
    return model.fleet.machineOf.length > 0 ? folder : undefined;
  }

  #needsMark(name: string): boolean {
    const { view, deployments } = this.#options;
    const folder = this.#folderOfUnmarked(name);
    if (folder === undefined || unreadableOfUnit(view, name)) return false;

    const { applied, pending } = view.records.declaration.get(folder)?.value ?? {};
    const spec = applied?.services.find(({ unit }) => unit === name);
    if (spec === undefined || !isOnDemand(spec.service, spec.settings)) return false;

    // A deployment may have enabled the job. The declaration says so only once it is concluded.
    const isDeploying = deployments.list(folder).some(({ record }) => isActiveDeployment(record));
    return pending === undefined && !isDeploying;
  }

  async #mark(name: string, leadership: number): Promise<void> {
    const { keys, view } = this.#options;
    const stored = view.desired.get(name);
    if (stored === undefined) return;

    const record = { ...stored.value, timed: { run: stored.value.run ?? "" } };
    await commit(this.#options, leadership, {
      compare: [unchanged(keys.desired(name), stored.modRevision)],
      success: [putOp(keys.desired(name), encodeRecord("desired", record))],
    });
  }
}
