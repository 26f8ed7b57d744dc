import type { UnitModel } from "@flotilla/units";
import type { Clock } from "../clock.js";
import type { PreparationHook, PreparationRequest, Prepared } from "./hook.js";
import { oneLine, ProgressReporter } from "./progress.js";

/** The inputs of one {@link Preparation}. */
export interface PreparationOptions {
  readonly model: UnitModel;
  readonly content: string;
  readonly hooks: readonly PreparationHook[];
  /** The unit's processes are running already. */
  readonly isAdopted: boolean;
  /** See `PreparationRequest.filesOnly`. */
  readonly filesOnly?: boolean;
  /** Resolves when the unit's previous preparation has been released. */
  readonly previous: Promise<void> | undefined;
  readonly clock: Clock;
  readonly onProgress: (text: string) => void;
  /** Writes to the unit's journal. */
  readonly log: (message: string) => void;
}

/** The pauses between attempts to adopt, in milliseconds. The cluster may be unreachable at first. */
const ADOPT_RETRY_MS = [1_000, 2_000, 5_000, 15_000, 30_000, 60_000, 120_000];

/** The work of the hooks for one run of a service, from the first `prepare` to the last `release`. */
export class Preparation {
  /** The merged results. It rejects with the first failure; an adoption is then retried. */
  readonly result: Promise<Prepared>;
  /** Resolves once the hooks have been released, or were abandoned. It never rejects. */
  readonly finished: Promise<void>;
  readonly #options: PreparationOptions;
  readonly #abort = new AbortController();
  readonly #progress: ProgressReporter;
  /** The hooks that have to be released. */
  readonly #called = new Set<PreparationHook>();
  readonly #results = new Map<PreparationHook, Prepared>();
  #value: Prepared | undefined;
  #isAbandoned = false;

  constructor(options: PreparationOptions) {
    this.#options = options;
    this.#progress = new ProgressReporter(options);
    this.result = this.#runHooks();
    this.finished = this.result.catch(() => this.#retry()).then(() => this.#releaseWhenOver());
  }

  /** The merged results, once every hook has succeeded. */
  get value(): Prepared | undefined {
    return this.#value;
  }

  /** Aborts the running hook and releases all of them in the background. */
  release(): void {
    this.#progress.close();
    this.#abort.abort(new Error("The unit was stopped"));
  }

  /** Aborts the running hook and leaves everything in place for the next supervisor. */
  abandon(): void {
    if (!this.#abort.signal.aborted) this.#isAbandoned = true;
    this.release();
  }

  async #runHooks(): Promise<Prepared> {
    const { model, content, hooks, isAdopted, previous } = this.#options;
    const { signal } = this.#abort;
    const progress = (text: string): void => this.#progress.report(text);
    await previous;
    for (const hook of hooks) {
      if (this.#results.has(hook)) continue;
      signal.throwIfAborted();
      this.#called.add(hook);
      const image = [...this.#results.values()].find((earlier) => earlier.image)?.image;
      const request: PreparationRequest = {
        name: model.name.name,
        model,
        content,
        image,
        files: [...this.#results.values()].find((earlier) => earlier.files)?.files,
        volumes: [...this.#results.values()].find((earlier) => earlier.volumes)?.volumes,
        filesOnly: this.#options.filesOnly,
        signal,
        progress,
      };
      const result = await (isAdopted && hook.adopt ? hook.adopt(request) : hook.prepare(request));
      this.#results.set(hook, result ?? {});
    }
    this.#progress.close();
    this.#value = merge(this.#results);
    return this.#value;
  }

  async #retry(): Promise<void> {
    for (const ms of this.#options.isAdopted ? ADOPT_RETRY_MS : []) {
      await this.#pause(ms);
      if (this.#abort.signal.aborted) return;
      if (await this.#runHooks().catch(() => undefined)) return;
    }
  }

  async #releaseWhenOver(): Promise<void> {
    await this.#pause(undefined);
    if (this.#isAbandoned) return;
    const { model, hooks, isAdopted, log } = this.#options;
    // An earlier supervisor has called all hooks of an adopted unit.
    for (const hook of (isAdopted ? hooks : [...this.#called]).toReversed()) {
      try {
        await hook.release?.(model.name.name);
      } catch (error) {
        log(`Failed to release ${hook.name}: ${describeFailure(error)}`);
      }
    }
  }

  /** Resolves after `ms`, if given, or when the preparation is over. */
  #pause(ms: number | undefined): Promise<void> {
    const { signal } = this.#abort;
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        cancel?.();
        signal.removeEventListener("abort", done);
        resolve();
      };
      const cancel = ms === undefined ? undefined : this.#options.clock.setTimer(ms, done);
      signal.addEventListener("abort", done);
    });
  }
}

/** Formats a hook's error, with its `hint` if it has one, as one line. */
export function describeFailure(error: unknown): string {
  if (!(error instanceof Error)) return oneLine(String(error));
  const hint = "hint" in error && typeof error.hint === "string" ? ` (hint: ${error.hint})` : "";
  return oneLine(`${error.message}${hint}`);
}

function merge(results: ReadonlyMap<PreparationHook, Prepared>): Prepared {
  const single = <Key extends keyof Prepared>(key: Key): Prepared[Key] => {
    const found = [...results].filter(([, result]) => result[key] !== undefined);
    if (found.length < 2) return found[0]?.[1][key];
    throw new Error(`more than one hook returned ${key}: ${found.map(([{ name }]) => name)}`);
  };
  const environment = Object.assign({}, ...[...results.values()].map((one) => one.environment));
  return {
    environment,
    files: single("files"),
    image: single("image"),
    network: single("network"),
    volumes: single("volumes"),
    devices: single("devices"),
    replacements: [...results.values()].flatMap((one) => one.replacements ?? []),
    requiresUserNamespace: single("requiresUserNamespace"),
    output: single("output"),
    input: single("input"),
  };
}
