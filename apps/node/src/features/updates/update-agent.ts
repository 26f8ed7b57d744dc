import { isDeepStrictEqual } from "node:util";
import { messageOf, sleep } from "@flotilla/internal";
import { checkRelease, type SlotRelease, type SlotStatus, type Slots } from "@flotilla/update";
import { INSTALLED, ociArchitecture } from "@flotilla/update/internal";
import { limited } from "../../limited.js";
import { PassLoop } from "../../pass-loop.js";
import { encodeRecord, RECORD_FORMAT } from "../../state/records.js";
import { observerTopics } from "../../state/view/topics.js";
import { putOp, unchanged } from "../../state/writes/registry.js";
import {
  LATEST,
  latestUpdate,
  type Report,
  storedFormat,
  type Update,
  type UpdateContext,
} from "./context.js";
import { installedVersion } from "./installed-version.js";
import { nextPrevious } from "./previous-release.js";
import type { ReleaseStore } from "./release-store.js";
import { healthyUnits, type LocalUnits, unitProblem } from "./unit-health.js";

/** The time that units get to recover during a trial, in addition to `healthyMs`. */
const RECOVERY_MS = 60_000;
/** The same after a reboot, when all units have to start again. */
const REBOOT_RECOVERY_MS = 180_000;
const TRIAL_POLL_MS = 100;
const ATTACHED_POLL_MS = 250;

type Turn = Update["turns"][string];
type Progress = Pick<Report, "step" | "error" | "trial">;

/** The parts of the daemon that the agent uses. */
export interface UpdateAgentOptions extends UpdateContext {
  readonly slots: Slots;
  readonly releases: ReleaseStore;
  /** Whether the store answers this machine's heartbeats. */
  readonly isJoined: () => boolean;
  readonly models: LocalUnits["models"];
  readonly statuses: () => LocalUnits["statuses"];
  /** The one-off containers that would stop if this daemon exited. */
  readonly attachedUnits: () => readonly string[];
}

/** Installs a release when it is this machine's turn, and judges the release that is on trial. */
export class UpdateAgent implements AsyncDisposable {
  readonly #options: UpdateAgentOptions;
  readonly #loop: PassLoop;
  readonly #closing = new AbortController();
  readonly #stopListening: () => void;
  /** The failure of the latest turn, in case it could not be reported. */
  #error: Report["error"];

  constructor(options: UpdateAgentOptions) {
    this.#options = options;
    const { view, log } = options;
    this.#loop = new PassLoop({
      task: "check for this machine's update",
      pass: () => this.#pass(),
      intervalMs: 5_000,
      log,
      rest: { when: () => !this.#hasTurn(), until: [view] },
    });
    let seen: Update | undefined;
    this.#stopListening = view.onChange(() => {
      if (latestUpdate(view) !== seen) this.#loop.wake();
      seen = latestUpdate(view);
    });
    this.#loop.wake();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort();
    this.#stopListening();
    await this.#loop[Symbol.asyncDispose]();
  }

  #hasTurn(): boolean {
    const { view, machineId } = this.#options;
    const turn = latestUpdate(view)?.turns[machineId];
    return turn !== undefined && turn.outcome === undefined;
  }

  async #pass(): Promise<void> {
    const { slots, view, machineId } = this.#options;
    if (this.#closing.signal.aborted) return;
    let status = await slots.status();
    if (status.isTrial && status.running === "passive") {
      await this.#judge();
      if (this.#closing.signal.aborted) return;
      status = await slots.status();
    }
    if (status.isTrial || status.running === "passive") return await this.#restart();
    const error = this.#error ?? this.#reported()?.error;
    await this.#report({ step: "idle", ...(error && { error }) });

    const update = latestUpdate(view);
    const turn = update?.turns[machineId];
    if (update === undefined || turn === undefined || turn.outcome !== undefined) return;
    const isSettled = turn.release === status.current.id || turn.release in status.failed;
    if (isSettled || error?.at === turn.at) return;
    try {
      await this.#install(update, turn, status);
      await this.#untilDetached(update, turn);
    } catch (cause) {
      if (this.#closing.signal.aborted) return;
      this.#options.log.error({ reason: messageOf(cause) }, "cannot update this machine");
      this.#error = { at: turn.at, message: messageOf(cause) };
      return this.#loop.wake();
    }
    await this.#switch(update, turn);
  }

  async #install(
    { restore, allowDowngrade, policy }: Update,
    turn: Turn,
    status: SlotStatus,
  ): Promise<void> {
    const { slots, releases, view } = this.#options;
    if (restore !== undefined && status.passive?.id === turn.release) return;
    const signal = limited(this.#closing.signal, policy.timeoutMs);
    const announce = (step: Report["step"]): Promise<unknown> =>
      this.#report({ step }).catch(() => undefined);
    await announce("downloading");
    await releases.fetch(turn.release, signal);
    await announce("installing");
    await releases.with(turn.release, async (file) => {
      checkRelease(file.release, {
        architecture: ociArchitecture(process.arch),
        kind: slots.kind,
        version: currentOf(status).version,
        format: storedFormat(view),
        allowDowngrade,
      });
      await slots.stage(file, { signal });
    });
  }

  /**
   * Waits for the attached one-off containers, such as a migration. It gives up after half of the
   * turn's time, so that the machine reports the cause before the leader ends the turn.
   */
  async #untilDetached({ policy }: Update, turn: Turn): Promise<void> {
    const { attachedUnits, view, machineId } = this.#options;
    const { signal } = this.#closing;
    const deadline = performance.now() + policy.timeoutMs / 2;
    while (attachedUnits().length > 0 && isOpen(latestUpdate(view)?.turns[machineId], turn)) {
      if (performance.now() > deadline) {
        const units = attachedUnits().join(", ");
        throw new Error(`a restart would stop these attached one-off containers: ${units}`);
      }
      await sleep(ATTACHED_POLL_MS, signal);
      signal.throwIfAborted();
    }
  }

  async #switch({ policy }: Update, turn: Turn): Promise<void> {
    const { slots, view, machineId, log } = this.#options;
    const limitMs = policy.healthyMs + (slots.kind === "os" ? REBOOT_RECOVERY_MS : RECOVERY_MS);
    const trial = { units: healthyUnits(this.#units()), healthyMs: policy.healthyMs, limitMs };
    // The write succeeds only while the turn is valid. From then on, the leader sees a busy machine.
    for (let isAnnounced = false; !isAnnounced;) {
      const latest = view.records.update.get(LATEST);
      if (!isOpen(latest?.value.turns[machineId], turn)) return this.#loop.wake();
      isAnnounced = await this.#report({ step: "restarting", trial }, latest?.modRevision);
    }
    try {
      await slots.activate({ aliveMs: policy.rejoinMs, totalMs: 2 * policy.rejoinMs + limitMs });
    } catch (cause) {
      this.#error = { at: turn.at, message: `cannot switch slots: ${messageOf(cause)}` };
      return this.#loop.wake();
    }
    log.info({ release: turn.release }, "restarting into the new release");
    await this.#restart();
  }

  /** Marks the running release good once the machine and its units have been healthy for long enough. */
  async #judge(): Promise<void> {
    const { slots, view, isJoined, log } = this.#options;
    const { signal } = this.#closing;
    const trial = this.#reported()?.trial ?? { units: [], healthyMs: 0, limitMs: RECOVERY_MS };
    const began = performance.now();
    let healthySince = began;
    let lastProblem = "it was not healthy for long enough";
    let isReported = false;
    while (!signal.aborted) {
      isReported ||= await this.#report({ step: "verifying", trial }).catch(() => false);
      const knowsUnits = view.include("update trial", trial.units.flatMap(observerTopics));
      const isMember = isReported && isJoined() && view.connected && knowsUnits;
      if (isMember) slots.keepAlive();
      const problem = isMember ? unitProblem(trial.units, this.#units()) : "it lost the cluster";
      const now = performance.now();
      if (problem !== undefined) healthySince = now;
      if (problem === undefined && now - healthySince >= trial.healthyMs) {
        await slots.markGood();
        view.include("update trial", []);
        return log.info("the new release is healthy and was marked good");
      }
      lastProblem = problem ?? lastProblem;
      if (now - began > trial.limitMs) {
        log.error({ reason: lastProblem }, "rolling back the new release");
        return await slots.rollBack(lastProblem);
      }
      await sleep(TRIAL_POLL_MS, signal);
    }
  }

  async #restart(): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    await this.#options.slots.apply();
  }

  /** Writes this machine's record. Returns false if the update's record no longer has `revision`. */
  async #report(progress: Progress, revision?: number): Promise<boolean> {
    const { slots, store, keys, view, machineId } = this.#options;
    const status = await slots.status();
    const current = currentOf(status);
    const previous = nextPrevious(
      this.#reported()?.previous,
      { ...progress, current },
      view.machines.get(machineId)?.value,
    );
    const record: Report = {
      kind: slots.kind,
      architecture: ociArchitecture(process.arch),
      current,
      ...(previous && { previous }),
      ...(status.passive && { passive: status.passive }),
      failed: status.failed,
      ...progress,
    };
    if (revision === undefined && isDeepStrictEqual(record, this.#reported())) return true;
    const signal = limited(this.#closing.signal, 5_000);
    const compare = revision === undefined ? [] : [unchanged(keys.of("update", LATEST), revision)];
    const success = [
      putOp(keys.of("updateReport", machineId), encodeRecord("updateReport", record)),
    ];
    const result = await store.txn({ compare, success }, { signal });
    await view.reaches(result.revision, signal);
    return result.succeeded;
  }

  #reported(): Report | undefined {
    return this.#options.view.records.updateReport.get(this.#options.machineId)?.value;
  }

  #units(): LocalUnits {
    const { view, models, machineId, statuses } = this.#options;
    return { view, models, machineId, statuses: statuses() };
  }
}

/** Whether the machine's latest turn is still `turn`, and has not ended. */
function isOpen(latest: Turn | undefined, turn: Turn): boolean {
  return latest?.at === turn.at && latest.outcome === undefined;
}

/** Returns the version of the release that this process belongs to. */
export function runningVersion(status: SlotStatus): string {
  const release = status.running === "current" ? status.current : status.passive;
  return release === undefined || release.id === INSTALLED ? installedVersion() : release.version;
}

/** The first slot links to an installation, which an operator may have replaced by hand. */
function currentOf({ current, running }: SlotStatus): SlotRelease {
  if (current.id !== INSTALLED || running !== "current") return current;
  return { id: INSTALLED, version: installedVersion(), format: RECORD_FORMAT };
}
