import type { AutoscaleStatus } from "@flotilla/client";
import type { KeyValue } from "@flotilla/kv";
import { backgroundTask } from "../../../background-task.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import type { RegistryKeys } from "../../../state/keys.js";
import { deleteOp, noneUnder, unchanged } from "../../../state/writes/registry.js";
import { fileOf } from "../instances.js";
import type { ServiceLoop, ServiceLoopOptions } from "./service-loop.js";

/** The parts of the daemon that {@link AutoscaleController} uses. */
export interface AutoscaleControllerOptions extends ServiceLoopOptions {
  readonly store: KeyValue;
  readonly keys: RegistryKeys;
}

interface Entry {
  readonly loop: ServiceLoop;
  startedMs: number;
  running?: Promise<void> | undefined;
}

/**
 * Evaluates each autoscaled template once per interval. Evaluations run outside the engine's pass,
 * so that a silent machine delays neither placement nor other templates.
 */
export class AutoscaleController implements Controller {
  readonly #options: AutoscaleControllerOptions;
  readonly #entries = new Map<string, Entry>();
  #leadership = 0;

  constructor(options: AutoscaleControllerOptions) {
    this.#options = options;
  }

  /** Returns the latest evaluation of each template. */
  statuses(): Record<string, AutoscaleStatus> {
    const known = [...this.#entries].flatMap(([template, { loop }]) =>
      loop.status ? [[template, loop.status] as const] : [],
    );
    return Object.fromEntries(known);
  }

  async run(leadership: number): Promise<number | undefined> {
    const { policies, view, now, log } = this.#options;
    if (leadership !== this.#leadership) this.#entries.clear();
    this.#leadership = leadership;
    const templates = policies.candidates();
    for (const name of this.#entries.keys()) if (!templates.has(name)) this.#entries.delete(name);
    let waitMs: number | undefined;
    for (const template of templates) {
      const policy = policies.of(template)?.policy;
      if (policy === undefined || fileOf(template, view) === undefined) {
        this.#entries.delete(template);
        await this.#forgetIfGone(template, leadership);
        continue;
      }
      const entry = this.#entries.get(template) ?? (await this.#add(template, leadership));
      if (now() - entry.startedMs >= policy.intervalMs) {
        entry.startedMs = now();
        entry.running ??= backgroundTask(log, `autoscale ${template}`)
          .watch(entry.loop.evaluate())
          .finally(() => {
            entry.running = undefined;
          });
      }
      waitMs = Math.min(waitMs ?? Infinity, entry.startedMs + policy.intervalMs - now());
    }
    return waitMs === undefined ? undefined : Math.ceil(waitMs);
  }

  async #add(template: string, leadership: number): Promise<Entry> {
    const { ServiceLoop } = await import("./service-loop.js");
    const entry = {
      loop: new ServiceLoop(template, leadership, this.#options),
      startedMs: -Infinity,
    };
    this.#entries.set(template, entry);
    return entry;
  }

  /** Deletes the record of a template that was never submitted, once its last instance is gone. */
  async #forgetIfGone(template: string, leadership: number): Promise<void> {
    const { keys, view } = this.#options;
    const record = view.records.autoscaler.get(template);
    if (record === undefined || !view.isAbsent("unit", template)) return;
    const stem = template.slice(0, template.indexOf("@") + 1);
    if ([...view.units.keys()].some((name) => name.startsWith(stem))) return;
    if (!view.canReadAll("unit")) return;
    const key = keys.of("autoscaler", template);
    await commit(this.#options, leadership, {
      compare: [unchanged(key, record.modRevision), noneUnder(keys.unit(stem))],
      success: [deleteOp(key)],
    });
  }
}
