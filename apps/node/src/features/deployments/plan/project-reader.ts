import type { ContainerStatus, UnitInfo, UnitRun } from "@flotilla/client";
import { containerStatus } from "@flotilla/client/internal/status";
import { serviceOfFolderUnit, withoutUnitPrefix } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import type { UnitDefinition } from "@flotilla/units/internal";
import { UnitReader } from "../../../api/unit-info.js";
import { UnplacedReasons } from "../../../engine/placement/unplaced-reasons.js";
import type { StateRecord } from "../../../state/records.js";
import { isExtraInstance } from "../../../state/rollouts/surge.js";
import { timedRunOf } from "../../../state/runs/launch.js";
import { runOf } from "../../../state/runs/run.js";
import { definitionOfUnit } from "../../../state/units/definitions.js";
import { groupOf, mayBeUnitOf } from "../../../state/units/project-of-file.js";
import type { FeatureContext } from "../../feature.js";
import type { Ownership } from "../../projects/index.js";
import { isJob } from "./is-job.js";
import { displayNames, isTimer } from "./names.js";

/** A unit on one machine. */
export interface Container {
  readonly run: UnitRun;
  /** The run and the state in one word. */
  readonly status: ContainerStatus;
  readonly machine: string | undefined;
  readonly state: StateRecord | undefined;
}

/** A unit of a project, as the planner sees it. */
export interface ProjectUnit extends UnitInfo {
  readonly service: string;
  /** The unit under whose name its file is deployed, such as its template. A pod's container has its own. */
  readonly group: string;
  /** Its name in messages: Docker Compose's, such as `shop-web-2`. */
  readonly shown: string;
  /** Its name within the project, such as `web-2`. A one-off container's task has it too. */
  readonly shortName: string;
  readonly definition: UnitDefinition;
  readonly model: UnitModel | undefined;
  /**
   * `container` is any unit that runs, also a folder's process, socket or target. `extra` is the additional
   * replica of a start-first update, and `one-off` comes from `run`.
   */
  readonly role: "container" | "template" | "pod" | "timer" | "extra" | "one-off";
  /** One for each machine if it is global, and otherwise exactly one. */
  readonly containers: readonly Container[];
  /** No reboot or new file repeats its current run: see `timedRunOf`. */
  readonly runsOnce?: boolean;
}

/** The parts of the daemon that {@link ProjectReader} uses. */
export interface ProjectReaderOptions extends Pick<FeatureContext, "view" | "models" | "planner"> {
  readonly ownership: Ownership;
}

/** Created on first use, because it loads ICU's data. */
let byNumber: Intl.Collator["compare"] | undefined;

/** Reads the units of projects, and the status of their containers, from the view. */
export class ProjectReader {
  readonly #options: ProjectReaderOptions;
  readonly #reader: UnitReader;
  readonly #unplaced: UnplacedReasons;
  /** The containers that were read at this version of the view. Most passes change few of them. */
  #known = { version: -1, units: new Map<string, ProjectUnit>() };

  constructor(options: ProjectReaderOptions) {
    const { view, models, planner } = options;
    this.#options = options;
    this.#unplaced = new UnplacedReasons(view, planner);
    this.#reader = new UnitReader(view, models, this.#unplaced);
  }

  /** Lists a project's units. A limited caller does not get those that have no owner yet. */
  units(project: string, { isLimited = false } = {}): ProjectUnit[] {
    const { view, models, ownership } = this.#options;
    const names = [...view.units].flatMap(([name, { value }]) => {
      const parsed = models.get(name, value);
      if (parsed.folder) {
        // An unlimited caller can give a folder's unit any name, also one that gets no owner.
        const isOwn = parsed.folder === project && ownership.takesFolder(project);
        return isOwn && (!isLimited || ownership.ownerOf("unit", name) === project) ? name : [];
      }
      if (!mayBeUnitOf(project, name, parsed) && !parsed.oneOff) return [];
      const owner = ownership.ownerOf("unit", name);
      return owner === project || (owner === undefined && !isLimited) ? name : [];
    });
    byNumber ??= new Intl.Collator("en", { numeric: true }).compare;
    return names.sort(byNumber).flatMap((name) => this.unit(project, name) ?? []);
  }

  /** Returns a unit, if its file says that it belongs to the project. */
  unit(project: string, name: string): ProjectUnit | undefined {
    const { view } = this.#options;
    const version = view.versionOf("unit", "desired", "schedule", "finished", "rollout", "machine");
    if (version !== this.#known.version) this.#known = { version, units: new Map() };

    // A cached unit is valid while its machine's report and its reason for having no machine are
    // the same.
    const known = this.#known.units.get(name);
    const isCurrent =
      known?.compose?.project === project &&
      known.containers[0]?.state === view.states.get(name)?.get(known.target ?? "")?.value &&
      known.unplaced === this.#unplaced.reason(name);
    if (isCurrent) return known;

    const unit = this.#read(project, name);
    if (unit?.role === "container" && !unit.global) this.#known.units.set(name, unit);
    return unit;
  }

  /** Lists those of the named units, and their containers, that were started singly. A folder may take them over. */
  joining(folder: string, names: readonly string[]): ProjectUnit[] {
    const { view, models, ownership } = this.#options;
    return [...view.units].flatMap(([name, { value }]) => {
      const { model, compose, isOneOff } = models.get(name, value);
      const isNamed = names.includes(model?.container?.pod?.unit ?? name) || names.includes(name);
      if (!isNamed || compose || isOneOff) return [];
      if ((ownership.ownerOf("unit", name) ?? folder) !== folder) return [];

      const membership = {
        folder,
        compose: { project: folder, service: serviceOfFolderUnit(name) },
      };
      return this.#read(folder, name, membership) ?? [];
    });
  }

  #read(
    project: string,
    name: string,
    membership?: Pick<UnitInfo, "folder" | "compose">,
  ): ProjectUnit | undefined {
    const { view, models } = this.#options;
    const file = view.units.get(name)?.value;
    const listed = this.#reader.info(name);
    if (file === undefined || listed === undefined) return undefined;

    const { model, compose } = models.get(name, file);
    const info = { ...listed, ...(compose && { compose }), ...membership };
    const definition = definitionOfUnit(name, file, models);
    const unit = { ...info, group: groupOf(name, info), definition, model };
    if (info.compose?.project === project) {
      const { service } = info.compose;
      const role = this.#roleOf(name, model);
      const containers = role === "template" ? [] : this.#containersOf(info);
      const names = displayNames(project, { ...info, service });
      const runsOnce = timedRunOf(view, name) !== undefined;
      return { ...unit, ...names, service, role, containers, ...(runsOnce && { runsOnce }) };
    }

    const { oneOff } = info;
    if (oneOff?.command !== "compose" || oneOff.project !== project) return undefined;
    const { service } = oneOff;
    const shown = name.replace(/\.service$/, "");
    const shortName = withoutUnitPrefix(project, shown);
    return {
      ...unit,
      service,
      shown,
      shortName,
      role: "one-off",
      containers: this.#containersOf(info),
    };
  }

  #roleOf(name: string, model: UnitModel | undefined): ProjectUnit["role"] {
    if (name.includes("@.")) return "template";
    if (isTimer(name)) return "timer";
    const whole = model?.container?.pod?.unit ?? name;
    if (isExtraInstance(whole, this.#options.view)) return "extra";
    return model?.pod ? "pod" : "container";
  }

  #containersOf(unit: UnitInfo): Container[] {
    const { view, planner } = this.#options;
    const { name, global, target, desired } = unit;
    if (!global) return [this.#containerOn(unit, target)];

    // A global unit has a container on each machine that reports it or should run it.
    const scheduler = planner.current();
    const machines = [...view.machines.keys()].filter(
      (id) =>
        view.states.get(name)?.has(id) ||
        (desired !== "inactive" && scheduler.globalUnits(id).includes(name)),
    );
    if (machines.length > 0) return machines.sort().map((id) => this.#containerOn(unit, id));
    const status = desired === "launched" ? "unplaced" : "stopped";
    return [{ run: runOf(view, name), status, machine: undefined, state: undefined }];
  }

  #containerOn(unit: UnitInfo, machine: string | undefined): Container {
    const { view } = this.#options;
    const { name } = unit;
    const shown = this.#reader.states(name).find((reported) => reported.machine === machine);
    const state = view.states.get(name)?.get(machine ?? "")?.value;
    // A unit that moves may still run on its earlier machine.
    const run = runOf(view, name, machine);
    const isDone = run.type === "succeeded" && this.#completesOnSuccess(name);
    const status = isDone ? "completed" : containerStatus({ ...unit, run }, shown);
    return { run, status, machine, state };
  }

  /** As under systemd, a job has done its work even if it follows another unit, or a timer has started it. */
  #completesOnSuccess(name: string): boolean {
    const { view, models } = this.#options;
    const file = view.units.get(name)?.value;
    const { model, isComposeService } = (file && models.get(name, file)) ?? {};
    return model !== undefined && isJob({ model }) && !model.fleet.global && !isComposeService;
  }
}
