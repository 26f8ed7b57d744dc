import type { Logger } from "pino";
import type { RegistryKeys } from "../../state/keys.js";
import { stateOnTarget } from "../../state/placement/arrivals.js";
import { encodeRecord, type UnitRecord } from "../../state/records.js";
import {
  type Condition,
  conditionOf,
  type Replacement,
  switchesOf,
} from "../../state/rollouts/replacements.js";
import { isActive } from "../../state/rollouts/rollout-history.js";
import {
  EXTRA_RUN_PREFIX,
  type ExtraMark,
  extraFileOfRollout,
  formerMarkOf,
  markedInstance,
  startsFirst,
  surgeObstacle,
  surgeOf,
  wouldLackWrites,
} from "../../state/rollouts/surge.js";
import { launchOf } from "../../state/runs/launch.js";
import { withNewRun } from "../../state/runs/start-run.js";
import { nextFile } from "../../state/units/next-file.js";
import { podOf } from "../../state/units/pods.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { withTemplate } from "../../state/view/topics.js";
import type { GuardedWrite } from "../../state/writes/guarded-writes.js";
import { deleteOp, destroyOps, putOp, unchanged } from "../../state/writes/registry.js";
import { nextExtraStep, type Observed } from "./next-step.js";
import type { Stopwatch } from "./stopwatch.js";

/** The dependencies of {@link ExtraInstances}. */
export interface ExtraInstancesOptions {
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly log: Logger;
}

/** Starts and destroys the one instance of a template that serves while its others are replaced. */
export class ExtraInstances {
  readonly #options: ExtraInstancesOptions;
  readonly #stopwatch: Stopwatch;

  constructor(options: ExtraInstancesOptions, stopwatch: Stopwatch) {
    this.#options = options;
    this.#stopwatch = stopwatch;
  }

  /** Returns the next writes for all templates, in the order in which they must be made. */
  writes(): GuardedWrite[] {
    const { view } = this.#options;
    const templates = new Set(view.records.extraInstance.keys());
    for (const { record } of switchesOf(view)) {
      if (record.awaitsExtra && record.extraOf) templates.add(record.extraOf);
    }
    for (const name of view.rollouts.keys()) {
      if (extraFileOfRollout(name, view) || formerMarkOf(name, view)) templates.add(name);
    }
    return [...templates].flatMap((name) => this.#takeOver(name) ?? this.#advance(name));
  }

  #advance(template: string): GuardedWrite[] {
    const { view } = this.#options;
    const mark = view.records.extraInstance.get(template)?.value;
    const switches = switchesOf(view).filter(({ record }) => record.extraOf === template);
    const waiting = switches.filter(({ record }) => record.awaitsExtra);
    const ofRollout = extraFileOfRollout(template, view);
    const file = ofRollout ?? (waiting[0] && this.#fileOf(template, waiting[0].unit));
    const rolloutNeed = surgeOf(template, view) === undefined ? "waits" : "has it";
    const step = nextExtraStep({
      extra: mark && this.#observe(mark),
      mayStart: file !== undefined,
      isAwaited: waiting.length > 0,
      isNeeded: switches.length > 0,
      rollout: ofRollout === undefined ? "none" : rolloutNeed,
    });
    if (step === "wait") return [];
    if (step === "start") return [this.#start(template, file!)];

    // Release first: an instance that still waited after the removal would get another extra one.
    const releases = waiting.map((replacement) => this.#release(replacement));
    if (step === "release") return releases;
    return [...releases, ...this.#dropNeed(template, mark!), this.#remove(template, mark!)];
  }

  /** Makes a rollout ask again if a user has destroyed its extra instance, or made it an ordinary one. */
  #dropNeed(template: string, mark: ExtraMark): GuardedWrite[] {
    const { keys, view } = this.#options;
    const rollout = view.rollouts.get(template);
    if (rollout?.value.extraHash === undefined || markedInstance(mark, view)) return [];
    const { extraHash: _extraHash, ...rest } = rollout.value;
    const put = putOp(keys.rollout(template), encodeRecord("rollout", rest));
    return [{ compare: [unchanged(keys.rollout(template), rollout.modRevision)], success: [put] }];
  }

  /** Returns the file of an instance, or of its pod, if an extra instance is to start with it. */
  #fileOf(template: string, unit: string): UnitRecord | undefined {
    const { view, models } = this.#options;
    const whole = podOf(view.units.get(unit)?.value.content)?.unit ?? unit;
    // The template's name comes from a worker, which must not start a file under another name.
    const isOwnTemplate = withTemplate(whole).includes(template, 1);
    if (!isOwnTemplate || !startsFirst(template, view)) return undefined;

    // The machine has checked only the file that it runs, which may be an earlier one.
    const file = view.units.get(whole)?.value;
    if (file === undefined || surgeObstacle(models.get(whole, file))) return undefined;
    if (wouldLackWrites(template, file.content, view)) return undefined;

    const hasMachine = [...view.machines.values()].some(
      ({ value }) => value.schedulable && (value.availability ?? "active") === "active",
    );
    return hasMachine ? file : undefined;
  }

  #observe(mark: ExtraMark): Observed {
    const condition = conditionOfExtra(mark, this.#options.view);
    return { condition, forMs: this.#stopwatch.see(`${mark.unit} ${mark.run} ${condition}`) };
  }

  #start(template: string, file: UnitRecord): GuardedWrite {
    const { keys, view, log } = this.#options;
    const unit = nextInstance(template, view);
    log.info({ unit }, "starting an extra instance");

    // The store's revision makes the run unique without randomness.
    const run = `${EXTRA_RUN_PREFIX}${view.revision}`;
    const launched = withNewRun(undefined, { id: run, cause: "cluster" });
    const key = keys.of("extraInstance", template);
    return {
      compare: [
        unchanged(key, 0),
        unchanged(keys.unit(template), view.units.get(template)?.modRevision ?? 0),
        unchanged(keys.rollout(template), view.rollouts.get(template)?.modRevision ?? 0),
        unchanged(keys.unit(unit), 0),
        unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0),
      ],
      success: [
        putOp(keys.unit(unit), encodeRecord("unit", nextFile(view, unit, file))),
        putOp(keys.desired(unit), encodeRecord("desired", launched)),
        putOp(key, encodeRecord("extraInstance", { unit, run })),
      ],
    };
  }

  #release({ name, record, revision }: Replacement): GuardedWrite {
    const key = this.#options.keys.of("replacement", name);
    const released = encodeRecord("replacement", { ...record, awaitsExtra: false });
    return { compare: [unchanged(key, revision)], success: [putOp(key, released)] };
  }

  #remove(template: string, mark: ExtraMark): GuardedWrite {
    const { keys, view, log } = this.#options;
    const condition = conditionOfExtra(mark, view);
    log.info({ unit: mark.unit, condition }, "removing an extra instance");
    const { compare, success } = this.#destroy(mark);
    return { compare, success: [...success, deleteOp(keys.of("extraInstance", template))] };
  }

  /** Destroys a marked instance, unless it has become an ordinary one. */
  #destroy(mark: ExtraMark): GuardedWrite {
    const { keys, view } = this.#options;
    const unit = markedInstance(mark, view);
    if (unit === undefined) return { compare: [], success: [] };
    const sameRun = unchanged(keys.desired(unit), view.desired.get(unit)?.modRevision ?? 0);
    return { compare: [sameRun], success: destroyOps(keys, unit) };
  }

  /** Moves the mark that a leader of 0.7.0 has stored in a rollout. That leader may have run a second instance. */
  #takeOver(template: string): GuardedWrite | undefined {
    const { keys, view } = this.#options;
    const mark = formerMarkOf(template, view);
    const rollout = view.rollouts.get(template);
    if (mark === undefined || rollout === undefined) return undefined;

    const { surge: _surge, ...rest } = rollout.value;
    const extraHash = view.units.get(markedInstance(mark, view) ?? "")?.value.hash;
    const record = extraHash !== undefined && isActive(rest) ? { ...rest, extraHash } : rest;
    const key = keys.of("extraInstance", template);
    const { compare, success } = view.records.extraInstance.has(template)
      ? this.#destroy(mark)
      : {
          compare: [unchanged(key, 0)],
          success: [putOp(key, encodeRecord("extraInstance", mark))],
        };
    return {
      compare: [...compare, unchanged(keys.rollout(template), rollout.modRevision)],
      success: [...success, putOp(keys.rollout(template), encodeRecord("rollout", record))],
    };
  }
}

function conditionOfExtra(mark: ExtraMark, view: ClusterView): Condition {
  const unit = markedInstance(mark, view);
  if (unit === undefined || launchOf(view, unit) === undefined) return "stopped";
  if (!view.schedule.has(unit)) return "absent";
  const state = stateOnTarget(unit, view);
  return state === undefined ? "starting" : conditionOf(state);
}

/** An earlier extra instance keeps its number until it has stopped, since it still looks healthy. */
function nextInstance(template: string, view: ClusterView): string {
  const stem = template.slice(0, template.indexOf("@") + 1);
  let highest = 0;
  for (const name of [...view.units.keys(), ...view.states.keys()]) {
    const digits = name.startsWith(stem) ? /^\d{1,9}(?=\.)/.exec(name.slice(stem.length)) : null;
    highest = Math.max(highest, Number(digits?.[0] ?? 0));
  }
  return template.replace("@.", `@${highest + 1}.`);
}
