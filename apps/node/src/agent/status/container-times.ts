import { constants } from "node:os";
import type { UnitStatus } from "@flotilla/supervisor";
import type { StateRecord } from "../../state/records.js";
import { staysDown } from "../host/unit-status.js";
import type { CreationLog } from "./creation-log.js";

type Times = NonNullable<StateRecord["container"]>;

/** The dependencies of {@link ContainerTimes}. */
export interface ContainerTimesOptions {
  readonly isContainer: (unit: string) => boolean;
  readonly creations: Pick<CreationLog, "note" | "noteRun" | "lastRunOf">;
  /** Returns the state that this machine has published, which may be the previous daemon's. */
  readonly publishedOf: (unit: string) => StateRecord | undefined;
  /** Milliseconds since the epoch. */
  readonly now: () => number;
}

interface Known {
  readonly hash: string;
  /** The process that `startedAt` refers to, or 0 if it has exited. */
  readonly pid: number;
  /** The last change of state before the current process existed. */
  readonly preparedAt?: number | undefined;
  readonly times: Times;
}

/** Remembers when containers were loaded and started, and their last exit. A status has only the present. */
export class ContainerTimes {
  readonly #options: ContainerTimesOptions;
  readonly #known = new Map<string, Known>();

  constructor(options: ContainerTimesOptions) {
    this.#options = options;
  }

  /** Takes note of a unit's status. Returns undefined unless it is a container. */
  observe(status: UnitStatus, hash: string): Times | undefined {
    const { name, address, isSettingUp } = status;
    const known = this.#known.get(name);
    const before = known?.hash === hash ? known : this.#first(name, hash);
    if (before === undefined) return undefined;
    const pid = isSettingUp ? 0 : status.mainPid;
    const exitCode = pid === 0 ? exitCodeOf(status) : undefined;
    const hasStarted = pid !== 0 && pid !== before.pid;
    const hasExited = pid === 0 && before.pid !== 0;

    // The report of a start may follow the program's first line, and viewers ask for the lines since it.
    const preparedAt = status.mainPid === 0 ? status.stateChangedAt : before.preparedAt;
    const startedAt = preparedAt ?? this.#options.now();

    const times = {
      ...before.times,
      ...(hasStarted && { startedAt, ...(address && { address }) }),
      ...(hasExited && { finishedAt: status.stateChangedAt }),
      ...(exitCode !== undefined && { exitCode }),
      oomKilledAt: status.oomKilledAt ?? before.times.oomKilledAt ?? 0,
    };
    this.#known.set(name, { hash, pid, times, preparedAt: hasStarted ? undefined : preparedAt });
    // A container that keeps crashing must not cause a synced write each time.
    if (staysDown(status)) this.#keepRun(name, times);
    return times;
  }

  forget(unit: string): void {
    this.#known.delete(unit);
  }

  #keepRun(unit: string, { startedAt, finishedAt, exitCode, oomKilledAt = 0 }: Times): void {
    if (startedAt === undefined || finishedAt === undefined || exitCode === undefined) return;
    this.#options.creations.noteRun(unit, { startedAt, finishedAt, exitCode, oomKilledAt });
  }

  #first(unit: string, hash: string): Known | undefined {
    const { isContainer, publishedOf, creations, now } = this.#options;
    if (!isContainer(unit)) return undefined;
    const state = publishedOf(unit);
    if (state?.hash !== hash) {
      const loadedAt = creations.note(unit, hash, now());
      return { hash, pid: 0, times: { loadedAt, ...creations.lastRunOf(unit) } };
    }

    const pid = state.settingUp ? 0 : state.mainPid;
    // A state that an earlier release has stored has no times.
    const { changedAt } = state;
    const estimate = { loadedAt: changedAt, ...(pid !== 0 && { startedAt: changedAt }) };
    const times = state.container ?? estimate;
    return { hash, pid, times: { ...times, loadedAt: creations.note(unit, hash, times.loadedAt) } };
  }
}

function exitCodeOf({ exitCode, exitSignal }: UnitStatus): number | undefined {
  if (exitSignal === undefined) return exitCode;
  return 128 + (constants.signals[exitSignal as NodeJS.Signals] ?? 0);
}
