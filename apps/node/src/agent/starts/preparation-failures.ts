import type { PreparationHook, UnitStatus } from "@flotilla/supervisor";
import { toJobError } from "../../job-error.js";

/** Failures in a row after which a container with Restart= is offered to other machines. */
const FAILURES_MAX = 3;
/** The codes of errors that every machine would have. */
const CLUSTER_WIDE = ["untrusted", "not-found", "bad-request"];

/** Counts how often in a row the preparation of each container has failed on this machine. */
export class PreparationFailures {
  readonly #failures = new Map<
    string,
    { readonly hook: string; readonly content: string; readonly count: number }
  >();

  /** Returns a hook that works as the given one, and whose results are counted. */
  watch(hook: PreparationHook): PreparationHook {
    const { name, applies, adopt, release } = hook;
    const prepare: PreparationHook["prepare"] = async (request) => {
      const { name: unit, model, content, signal } = request;
      if (this.#failures.get(unit)?.content !== content) this.#failures.delete(unit);
      try {
        const prepared = await hook.prepare(request);
        if (this.#failures.get(unit)?.hook === name) this.#failures.delete(unit);
        return prepared;
      } catch (error) {
        const isLocal = !signal.aborted && !CLUSTER_WIDE.includes(toJobError(error).code);
        if (isLocal && (model.container ?? model.pod) !== undefined) {
          const count = (this.#failures.get(unit)?.count ?? 0) + 1;
          this.#failures.set(unit, { hook: name, content, count });
        }
        throw error;
      }
    };
    return {
      name,
      prepare,
      ...(applies && { applies: applies.bind(hook) }),
      ...(adopt && { adopt: adopt.bind(hook) }),
      ...(release && { release: release.bind(hook) }),
    };
  }

  /** Tells whether a unit has failed too often, or once if nothing restarts it. */
  isUnprepared({ name, active, willRestart }: UnitStatus): boolean {
    const count = this.#failures.get(name)?.count ?? 0;
    return count >= (active === "failed" && !willRestart ? 1 : FAILURES_MAX);
  }

  /** Forgets a unit that has left the machine. */
  forget(unit: string): void {
    this.#failures.delete(unit);
  }
}
