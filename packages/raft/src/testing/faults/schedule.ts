import { allMembers, type SimulatedGroup } from "../group/group.js";
import { QUIET_NETWORK } from "../group/network.js";
import type { Random } from "../random.js";
import type { Scenario } from "../scenario/scenario.js";
import { diskFull, rot, syncError, wipe } from "./disk-faults.js";
import type { Fault } from "./fault.js";
import { partition } from "./network-faults.js";
import { churn, disturb, replaceLost } from "./operators.js";
import { crash, pause, upgrade } from "./process-faults.js";

const FAULTS: readonly Fault[] = [
  crash,
  partition,
  pause,
  churn,
  disturb,
  syncError,
  diskFull,
  rot,
  wipe,
  upgrade,
];
const REPLACE_EVERY_MS = 1_000;

/**
 * Injects faults and operator actions, each kind at its own random times. Faults are numbered in
 * order, so that a run can be replayed with a subset of them.
 */
export class FaultSchedule {
  readonly #group: SimulatedGroup;
  readonly #scenario: Scenario;
  readonly #only: ReadonlySet<number> | null;
  #over = false;
  /** Number of faults scheduled so far, including skipped ones. */
  count = 0;

  constructor(group: SimulatedGroup, random: Random, scenario: Scenario) {
    this.#group = group;
    this.#scenario = scenario;
    this.#only = scenario.onlyFaults === null ? null : new Set(scenario.onlyFaults);
    for (const fault of FAULTS) this.#repeat(fault, random.fork());
    this.#repeatReplacing();
  }

  /**
   * Ends all faults and restarts the members. Like an operator, it stops removed members, but only
   * once all others have applied the removal, because they may be needed until then.
   */
  heal(): void {
    const { network, confState, confIndex, members } = this.#group;
    if (!this.#over) this.#group.note(null, "heal");
    this.#over = true;
    network.heal();
    network.setFaults(QUIET_NETWORK);
    const current = allMembers(confState);
    const known = current.every((id) => members.get(id)!.appliedIndex >= confIndex);
    for (const member of this.#group.present) {
      if (known && !current.includes(member.id)) {
        this.#group.stop(member);
        continue;
      }
      member.setDiskFull(false);
      this.#group.start(member);
    }
  }

  #repeat(fault: Fault, random: Random): void {
    const every = this.#scenario[fault.kind];
    if (every === 0) return;
    const again = (): void => {
      if (this.#over) return;
      this.#inject(fault, random.fork());
      this.#group.queue.schedule(random.float() * 2 * every, again);
    };
    this.#group.queue.schedule(random.float() * 2 * every, again);
  }

  #inject(fault: Fault, random: Random): void {
    const number = ++this.count;
    if (this.#only !== null && !this.#only.has(number)) return;
    this.#group.note(null, "fault", { number, kind: fault.kind.slice(0, -"Every".length) });
    const later = (ms: number, run: () => void): void => {
      this.#group.queue.schedule(ms, () => {
        if (!this.#over) run();
      });
    };
    fault.inject({ group: this.#group, random, scenario: this.#scenario, later });
  }

  /** Periodically replaces lost members, as an operator would, even after healing. */
  #repeatReplacing(): void {
    this.#group.queue.schedule(REPLACE_EVERY_MS, () => {
      replaceLost(this.#group);
      this.#repeatReplacing();
    });
  }
}
