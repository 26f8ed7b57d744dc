import type { PreparationHook, UnitStatus } from "@flotilla/supervisor";
import { toJobError } from "../../job-error.js";

/** Failures in a row after which a unit with Restart= counts as failed. */
const FAILURES_MAX = 3;
/** The codes of errors that every machine would have. */
const CLUSTER_WIDE = ["untrusted", "not-found", "bad-request"];

/** The failures in a row of one file's preparation. */
interface Failure {
  readonly hook: string;
  readonly content: string;
  readonly count: number;
  readonly reason: string;
  /** It is a container or a pod, which another machine may be able to prepare. */
  readonly isLocal: boolean;
}

/** Records why, and how often in a row, the preparation of each unit has failed on this machine. */
export class PreparationFailures {
  readonly #failures = new Map<string, Failure>();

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
        if (signal.aborted) throw error;
        const { code, message: reason } = toJobError(error);
        const hasContainers = (model.container ?? model.pod) !== undefined;
        const isLocal = hasContainers && !CLUSTER_WIDE.includes(code);
        const count = (this.#failures.get(unit)?.count ?? 0) + 1;
        this.#failures.set(unit, { hook: name, content, count, reason, isLocal });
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

  /** Returns why a unit cannot be prepared, if that has failed too often, or once if nothing restarts it. */
  reasonOf(status: UnitStatus): string | undefined {
    return this.#lastingFailure(status)?.reason;
  }

  /** Tells whether a container has such a failure, and another machine may not have it. */
  isUnprepared(status: UnitStatus): boolean {
    return this.#lastingFailure(status)?.isLocal === true;
  }

  /** Forgets the failures of a unit that begins a new start, or has left the machine. */
  forget(unit: string): void {
    this.#failures.delete(unit);
  }

  #lastingFailure({ name, active, willRestart }: UnitStatus): Failure | undefined {
    const failure = this.#failures.get(name);
    const enough = active === "failed" && !willRestart ? 1 : FAILURES_MAX;
    return failure !== undefined && failure.count >= enough ? failure : undefined;
  }
}
