import { messageOf } from "@flotilla/internal";
import type { StoreMember } from "@flotilla/kv";
import type { Logger } from "pino";
import { limited } from "../../../limited.js";
import { PassLoop } from "../../../pass-loop.js";
import type { Members, MemberTable } from "../../../state/membership/member-table.js";
import { knownMembers, runningManagers } from "../../../state/membership/member-view.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import { areSettled, nextChange, type StoreChange } from "./next-change.js";
import { type Seat, seatsOf } from "./seats.js";

/** The time until a change is noticed. No event tells that another member has caught up. */
const SOON_MS = 300;
/** The interval while the seats are settled. No event tells that the store has a new member. */
const INTERVAL_MS = 2_000;
const CHANGE_MS = 5_000;

export interface VoterControllerOptions {
  readonly member: StoreMember;
  readonly table: MemberTable;
  readonly view: ClusterView;
  readonly log: Logger;
}

/**
 * Makes the store's voters follow the machines' roles, and completes removals. It acts on the store's
 * leader and not on the engine's, because only the store's leader knows who has caught up.
 */
export class VoterController implements AsyncDisposable {
  readonly #options: VoterControllerOptions;
  readonly #abort = new AbortController();
  readonly #loop: PassLoop;
  readonly #stopWatching: () => void;
  #soon: NodeJS.Timeout | undefined;

  constructor(options: VoterControllerOptions) {
    this.#options = options;
    const pass = (): Promise<void> =>
      this.#pass().catch((error: unknown) => {
        if (!this.#abort.signal.aborted) throw error;
      });
    this.#loop = new PassLoop({
      task: "adjust the store's voters",
      pass,
      intervalMs: INTERVAL_MS,
      log: options.log,
    });
    this.#stopWatching = options.view.onChange(() => this.#wakeSoon());
    this.#wakeSoon();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#abort.abort();
    this.#stopWatching();
    clearTimeout(this.#soon);
    await this.#loop[Symbol.asyncDispose]();
  }

  #wakeSoon(): void {
    this.#soon ??= setTimeout(() => {
      this.#soon = undefined;
      this.#loop.wake();
    }, SOON_MS);
  }

  async #pass(): Promise<void> {
    const { member, table, view, log } = this.#options;
    const guess = this.#plan(knownMembers(view));
    if (!areSettled(guess.seats) || guess.leaving.length > 0) this.#wakeSoon();
    if (!member.status().isLeader) return;
    if (guess.change === undefined && guess.leaving.length === 0) return;
    // The view may lag, so the decision is made again on current records.
    const signal = limited(this.#abort.signal, CHANGE_MS);
    const { change, leaving, seats, asOf } = this.#plan(await table.list(signal));
    for (const id of leaving) await this.#lockOut(id, signal);
    if (change === undefined) return;
    const description = describe(change, seats);
    try {
      if (change.type === "transfer") await member.transferLeadership(change.to);
      else if (change.type === "remove")
        await member.changeMembers({ remove: [change.id] }, { signal, asOf });
      else await member.changeMembers(change, { signal, asOf });
      log.info(description, "changed the store's membership");
    } catch (error) {
      this.#abort.signal.throwIfAborted();
      log.info({ ...description, reason: messageOf(error) }, "membership change failed; retrying");
    }
  }

  #plan(members: Members): {
    readonly change: StoreChange | undefined;
    readonly leaving: readonly string[];
    readonly seats: readonly Seat[];
    readonly asOf: number;
  } {
    const { member, view } = this.#options;
    const status = member.status();
    const seats = seatsOf(status.members, members);
    const change = nextChange({
      seats,
      leader: member.memberId,
      inSync: new Set(status.inSync),
      runningManagers: runningManagers(view),
    });
    const votes = (id: string): boolean =>
      seats.some(({ voter, machine }) => voter && machine?.id === id);
    const leaving = [...members].flatMap(([id, { removing }]) =>
      removing && !votes(id) ? [id] : [],
    );
    return { change, leaving, seats, asOf: status.raftAppliedIndex };
  }

  async #lockOut(id: string, signal: AbortSignal): Promise<void> {
    await this.#options.table.update(
      id,
      (members) => {
        const record = members.get(id)!;
        const { removing, ...rest } = record;
        return removing ? { ...rest, removed: true } : record;
      },
      signal,
    );
  }
}

function describe(change: StoreChange, seats: readonly Seat[]): Record<string, unknown> {
  const name = (id: bigint): string | undefined =>
    seats.find((seat) => seat.id === id)?.machine?.record.name;
  if (change.type === "transfer") return { leader: name(change.to) };
  if (change.type === "remove") return { removed: name(change.id) };
  return { voters: change.promote.map(name), learners: change.demote.map(name) };
}
