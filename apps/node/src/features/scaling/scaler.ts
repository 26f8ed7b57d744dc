import { randomUUID } from "node:crypto";
import { setImmediate } from "node:timers/promises";
import type { AutoscaleDecision, AutoscalePolicy, Consequence, ScalePlan } from "@flotilla/client";
import type { Compare, KeyValue, RequestOp } from "@flotilla/kv";
import { refuseUnaccepted } from "../../api/acceptance.js";
import { commit } from "../../engine/commit.js";
import { NodeError } from "../../errors.js";
import type { RegistryKeys } from "../../state/keys.js";
import { encodeRecord } from "../../state/records.js";
import { withNewRun } from "../../state/runs/start-run.js";
import { nextFile } from "../../state/units/next-file.js";
import { refusePodContainer } from "../../state/units/pods.js";
import {
  consequencesOfLaunch,
  type NamedFile,
  recordAcceptedLaunch,
  type UnitResolver,
} from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { readOrRefuse, refuseUnreadable, unreadableOfUnit } from "../../state/view/unreadable.js";
import {
  type GuardedWrite,
  nested,
  outcomes,
  transactions,
} from "../../state/writes/guarded-writes.js";
import {
  destroyOps,
  type Fence,
  isThere,
  keepVersionOps,
  noneUnder,
  putOp,
  unchanged,
  unitHash,
} from "../../state/writes/registry.js";
import { REQUEST_BYTES } from "../../store/node-store.js";
import { txnOpsMax } from "../../store/txn-limit.js";
import { fileOf, numberedInstances, refuseSharedNames, templateOfInstance } from "./instances.js";

const DECISIONS_MAX = 10;
/** Instances that are prepared and written together. */
const BATCH = 500;

/** The parts of the daemon that {@link Scaler} uses. */
export interface ScalerOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
  readonly view: ClusterView;
  /** Validates and pins the file of a new instance, as the API does. Throws NodeError to refuse it. */
  readonly admit: (name: string, content: string) => Promise<string>;
  /** Keeps a template without instances from taking back what another unit is about to get. */
  readonly fence?: (template: NamedFile) => Fence | undefined;
  readonly resolvers?: readonly UnitResolver[];
}

/** One change of a template's instances, policy or both. */
export interface ScaleChange {
  readonly template: string;
  /** It may include the instances of sidekicks: see `withSidekicks`. */
  readonly plan?: ScalePlan;
  readonly decision?: Omit<AutoscaleDecision, "at"> | undefined;
  /** Stored with the decision. `null` removes the stored policy. */
  readonly policy?: AutoscalePolicy | null;
  /** Stored with `policy`: the names of the consequences that the autoscaler may cause under it. */
  readonly accepted?: readonly string[];
  /** The consequences that the request names. A start with another one is refused. */
  readonly accept?: readonly string[];
  /** Submits the instances' file as the template if the cluster lacks it. */
  readonly keepTemplate?: boolean;
  /** The engine's term, if a controller makes the change. */
  readonly leadership?: number;
}

/** Writes changes of the count, for the scale route and the autoscaler alike. */
export class Scaler {
  readonly #options: ScalerOptions;

  constructor(options: ScalerOptions) {
    this.#options = options;
  }

  /** Returns the consequences of starting a plan's instances. `apply` refuses those that a change does not accept. */
  launchConsequences({ start }: ScalePlan): Consequence[] {
    return consequencesOfLaunch(this.#options.resolvers ?? [], this.#filesOf(start));
  }

  /**
   * Applies a change that was planned from the view in this turn of the event loop. Resolves to
   * false if another change came first; the caller must then plan again. The decision is written
   * with the first instances, and only a large plan takes several transactions.
   */
  async apply(change: ScaleChange): Promise<boolean> {
    const { store, view, resolvers = [] } = this.#options;
    const { template, plan: { start = [], remove = [] } = {} } = change;
    for (const name of [...start, ...remove]) refusePodContainer(name, view);
    refuseSharedNames({ start, remove }, view);
    const starting = this.#filesOf(start);
    refuseUnaccepted(consequencesOfLaunch(resolvers, starting), change);
    const source = fileOf(template, view)?.unit.content;
    let head: GuardedWrite | undefined = this.#head(change);
    const isNew = new Set(start.filter((name) => !view.units.has(name)));
    const contents = new Map(
      [...new Set(start.map(templateOfInstance))].map((one) => [one, this.#contents(one)]),
    );
    const contentOf = (name: string): Promise<string> =>
      contents.get(templateOfInstance(name))!(name);
    const removed = new Set(remove);
    const names = [...start, ...remove];
    for (let at = 0; at < names.length || head !== undefined; at += BATCH) {
      const writes: GuardedWrite[] = [];
      for (const name of names.slice(at, at + BATCH)) {
        if (removed.has(name)) writes.push(this.#removal(name));
        else if (isNew.has(name)) writes.push(this.#creation(name, await contentOf(name)));
        else writes.push(this.#launch(name));
      }
      // Half of a request is left for the template and the record.
      const parts = transactions(writes, REQUEST_BYTES / 2, txnOpsMax(store));
      for (const part of parts.length > 0 ? parts : [[]]) {
        const fence =
          head && isNew.size > 0
            ? this.#options.fence?.({ name: template, content: source ?? "" })
            : undefined;
        const write = {
          compare: [...(head?.compare ?? []), ...(fence ? [fence.compare] : [])],
          success: [...nested(part), ...(head?.success ?? []), ...(fence ? [fence.write] : [])],
        };
        const result =
          change.leadership === undefined
            ? await store.txn(write)
            : await commit(this.#options, change.leadership, write);
        await view.reaches(result.revision);
        if (!result.succeeded || outcomes(part.length, result).includes(false)) return false;
        head = undefined;
      }
    }
    await recordAcceptedLaunch(resolvers, starting, change);
    return true;
  }

  /** Returns the files with which these instances would start. */
  #filesOf(instances: readonly string[]): NamedFile[] {
    const { view } = this.#options;
    return [...Map.groupBy(instances, templateOfInstance)].flatMap(([template, names]) => {
      const source = fileOf(template, view)?.unit.content;
      return names.flatMap((name) => {
        const content = view.units.get(name)?.value.content ?? source;
        return content === undefined ? [] : { name, content };
      });
    });
  }

  /** The conditions and operations that concern the template as a whole. */
  #head(change: ScaleChange): GuardedWrite {
    const { keys, view } = this.#options;
    const { template, decision } = change;
    readOrRefuse(view, "autoscaler", template);
    refuseUnreadable(unreadableOfUnit(view, template));
    const key = keys.of("autoscaler", template);
    const known = view.records.autoscaler.get(template);
    const instances = noneUnder(keys.desired(template.slice(0, template.indexOf("@") + 1)));
    const compare: Compare[] = [
      unchanged(key, known?.modRevision ?? 0),
      unchanged(keys.unit(template), view.units.get(template)?.modRevision ?? 0),
      unchanged(keys.rollout(template), view.rollouts.get(template)?.modRevision ?? 0),
      { ...instances, target: "mod", result: "less", revision: view.revision + 1 },
    ];
    const success: RequestOp[] = [];
    if (decision !== undefined) {
      const { policy: stored, accepted: agreed, decisions = [], ...rest } = known?.value ?? {};
      const keepsPolicy = change.policy === undefined;
      const policy = keepsPolicy ? stored : change.policy;
      const accepted = [...((keepsPolicy ? agreed : change.accepted) ?? [])];
      const record = {
        ...rest,
        ...(policy && { policy }),
        ...(accepted.length > 0 && { accepted }),
        decisions: [{ ...decision, at: Date.now() }, ...decisions].slice(0, DECISIONS_MAX),
      };
      success.push(putOp(key, encodeRecord("autoscaler", record)));
    }
    for (const kept of this.#templatesToKeep(change)) {
      const source = fileOf(kept, view)?.unit.content;
      if (source === undefined || view.units.has(kept)) continue;
      const desired = encodeRecord("desired", { state: "inactive" });
      success.push(this.#putFile(kept, source), putOp(keys.desired(kept), desired));
    }
    return { compare, success };
  }

  /** The file of a sidekick must outlast its last instance, or it would not return with its service. */
  #templatesToKeep({ template, plan, keepTemplate }: ScaleChange): string[] {
    const removed = new Set(plan?.remove);
    const emptied = [...new Set([...removed].map(templateOfInstance))].filter(
      (one) =>
        one !== template &&
        numberedInstances(one, this.#options.view).every(({ name }) => removed.has(name)),
    );
    return keepTemplate ? [template, ...emptied] : emptied;
  }

  /** Returns the source of the new instances' files. A file without specifiers is admitted once. */
  #contents(template: string): (name: string) => Promise<string> {
    const source = fileOf(template, this.#options.view)?.unit.content;
    let shared: string | undefined;
    return async (name) => {
      if (source === undefined) {
        throw new NodeError("unknown-unit", `template ${template} is not in the cluster`, {
          hint: "submit its file first",
        });
      }
      if (shared !== undefined) return shared;
      // Parsing many files must not delay heartbeats.
      await setImmediate();
      const content = await this.#options.admit(name, source);
      if (!source.includes("%")) shared = content;
      return content;
    };
  }

  #creation(name: string, content: string): GuardedWrite {
    const { keys, view } = this.#options;
    refuseUnreadable(unreadableOfUnit(view, name));
    const launched = withNewRun(undefined, { id: randomUUID(), cause: "cluster" });
    const desired = encodeRecord("desired", launched);
    return {
      compare: [unchanged(keys.unit(name), 0)],
      success: [this.#putFile(name, content), putOp(keys.desired(name), desired)],
    };
  }

  #launch(name: string): GuardedWrite {
    const { keys, view } = this.#options;
    refuseUnreadable(unreadableOfUnit(view, name));
    const known = view.desired.get(name);
    const desired = withNewRun(known?.value, { id: randomUUID(), cause: "cluster" });
    return {
      compare: [isThere(keys.unit(name)), unchanged(keys.desired(name), known?.modRevision ?? 0)],
      success: [putOp(keys.desired(name), encodeRecord("desired", desired))],
    };
  }

  /** The instance's machine takes it out of discovery and ingress before it stops it. */
  #removal(name: string): GuardedWrite {
    const { keys, view } = this.#options;
    const revision = view.units.get(name)?.modRevision ?? 0;
    const success = [...keepVersionOps(keys, view, name), ...destroyOps(keys, name)];
    return { compare: [unchanged(keys.unit(name), revision)], success };
  }

  #putFile(name: string, content: string): RequestOp {
    const { keys, view } = this.#options;
    const file = nextFile(view, name, { content, hash: unitHash(content) });
    return putOp(keys.unit(name), encodeRecord("unit", file));
  }
}
