import type { ActiveState } from "../types.js";
import type { ManagedUnit } from "../unit.js";
import type { JobEngineOptions } from "./engine-options.js";
import type { Job, Request } from "./job.js";
import { isDown, isRedundant } from "./job-type.js";
import type { JobQueue } from "./queue.js";

/** The delay before a restart job that was denied permission asks again. */
const PERMISSION_RETRY_MS = 10_000;

/** Runs jobs by asking their units to start, stop or reload, if needed. */
export class JobRunner {
  readonly #options: JobEngineOptions;
  readonly #queue: JobQueue;

  constructor(options: JobEngineOptions, queue: JobQueue) {
    this.#options = options;
    this.#queue = queue;
  }

  /** Runs a job that no longer waits for any other. */
  run(job: Job): void {
    const unit = this.#options.unit(job.unit);
    if (!unit) {
      this.#queue.finish(job, "canceled", true);
      return;
    }
    if (job.type === "restart" && isDown(unit.active)) {
      job.type = "start";
    }
    if (job.type === "stop" || job.type === "restart") this.#runStop(job, unit);
    else if (job.type === "reload") this.#runReload(job, unit);
    else this.#runStart(job, unit);
  }

  #runStart(job: Job, unit: ManagedUnit): void {
    switch (unit.active) {
      case "active":
      case "reloading":
        this.#queue.finish(job, "done", true);
        break;
      case "deactivating":
        // The unit is stopping. This job is scheduled again when it has stopped.
        break;
      default:
        if (job.type !== "start") {
          if (unit.active !== "activating") this.#queue.finish(job, "skipped", true);
        } else this.#startIfAdmitted(job, unit);
    }
  }

  #startIfAdmitted(job: Job, unit: ManagedUnit): void {
    // An activating unit was already checked when its start began.
    const isNew = unit.active !== "activating";
    if (isNew && job.permission === "asked") return;
    if (isNew && job.isSkipped) {
      this.#options.log(job.unit, "Start skipped: its earlier result stands.");
      this.#queue.finish(job, "done", true);
      return;
    }
    const verdict = isNew ? this.#options.admit(job.unit) : "met";
    // As in systemd, a condition that is not met is no failure.
    if (verdict !== "met") this.#queue.finish(job, verdict === "assert" ? "assert" : "done", true);
    else if (this.#isUnbound(job.unit)) this.#queue.finish(job, "dependency", true);
    else if (isNew && unit.refusal !== undefined) {
      this.#options.log(job.unit, unit.refusal);
      this.#queue.finish(job, "failed", true);
    } else if (!isNew || this.#isPermitted(job)) {
      // Permission covers one start. If the job becomes a restart, it must ask again.
      job.permission = undefined;
      this.#begin(job, (accepted) => unit.start(accepted));
    }
  }

  /**
   * Checks permission. After an asynchronous answer the job runs again from the beginning, because
   * conditions may have changed.
   */
  #isPermitted(job: Job): boolean {
    if (job.permission === "given") return true;
    const end = new AbortController();
    const answer = this.#options.mayStart(job.unit, end.signal);
    if (answer === true) return true;
    job.permission = "asked";
    job.cancelPermissionCheck = () => end.abort();
    void Promise.resolve(answer).then((may) => {
      if (!may && job.insists) {
        this.#retryPermissionLater(job);
        return;
      }
      job.permission = "given";
      if (may) this.#queue.schedule();
      else this.#queue.finish(job, "refused", true);
    });
    return false;
  }

  #retryPermissionLater(job: Job): void {
    if (this.#queue.get(job.unit) !== job) return;
    job.cancelPermissionCheck = this.#options.clock.setTimer(PERMISSION_RETRY_MS, () => {
      job.permission = undefined;
      this.#queue.schedule();
    });
  }

  /** True if a unit in both BindsTo= and After= is down, such as a finished oneshot. */
  #isUnbound(unit: string): boolean {
    const graph = this.#options.graph();
    const after = graph.get(unit, "after");
    const gone = [...graph.get(unit, "bindsTo")].find(
      (name) => after.has(name) && isRedundant("stop", this.#activeOf(name)),
    );
    if (gone !== undefined) this.#options.log(unit, `It is bound to ${gone}, which is not active.`);
    return gone !== undefined;
  }

  #activeOf(unit: string): ActiveState {
    const state = this.#options.stateOf(unit);
    if (state === "builtin") return "active";
    return state === "absent" ? "inactive" : state;
  }

  #runStop(job: Job, unit: ManagedUnit): void {
    if (isDown(unit.active)) {
      this.#queue.finish(job, "done", true);
    } else {
      this.#begin(job, (accepted) => unit.stop(accepted));
    }
  }

  #runReload(job: Job, unit: ManagedUnit): void {
    if (unit.active === "active") this.#begin(job, (accepted) => unit.reload(accepted));
    // A running reload may already have read its files, so this one waits for it.
    else if (unit.active !== "reloading") this.#queue.finish(job, "invalid", true);
  }

  #begin(job: Job, request: (accepted: () => void) => void): void {
    const own: Request = { accepted: false };
    job.request = own;
    this.#queue.limit(job, this.#options.limitsOf(job.unit).runningMs);
    request(() => {
      own.accepted = true;
      if (job.request === own) this.#recheckState(job);
    });
  }

  /**
   * Rechecks the state on acceptance. The unit may have reached the target state while the request
   * waited, and no later change would report that.
   */
  #recheckState(job: Job): void {
    if (this.#queue.get(job.unit) !== job) return;
    const active = this.#options.unit(job.unit)?.active ?? "inactive";
    const down = isDown(active);
    if (job.type === "restart" && down) this.#queue.turnIntoStart(job);
    else if (job.type === "reload") {
      if (down) this.#queue.finish(job, "invalid", true);
      // An earlier reload may already have read its files, so this one waits for it.
      else if (active === "reloading") job.request = undefined;
    } else if (isRedundant(job.type, active)) this.#queue.finish(job, "done", true);
  }
}
