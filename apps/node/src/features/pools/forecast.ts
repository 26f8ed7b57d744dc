import type { Action, Machine, Plan, Scheduler } from "@flotilla/scheduler";

/** The scheduler's answers to a pool's questions. */
export interface Forecast {
  /**
   * Returns the fewest of at most `limit` new machines that place as many waiting units as possible,
   * and those units. Machines that were already requested are counted first.
   */
  demand(limit: number): { readonly machines: number; readonly units: readonly string[] };
  /** Whether all of a machine's units fit on the others, without displacing any. */
  canEmpty(machine: string): boolean;
  /** Whether a drain can still move one of the machine's units. */
  canDrain(machine: string): boolean;
}

/** The input of {@link forecastOf}. */
export interface ForecastOptions {
  /** Each question changes it, and undoes the change before it returns. */
  readonly scheduler: Scheduler;
  /** The live machines, as the scheduler has them. */
  readonly machines: ReadonlyMap<string, Machine>;
  /** The machines that pools have requested, and that are not up yet. */
  readonly pending: readonly Omit<Machine, "id">[];
  /** The machine that this pool would add. */
  readonly model: Omit<Machine, "id">;
  /** Whether a unit waits because it fails, which more machines would not fix. */
  readonly isFailing: (unit: string) => boolean;
}

/** Returns a forecast that remembers its answers, so it is valid until the cluster changes. */
export function forecastOf(options: ForecastOptions): Forecast {
  const { scheduler, machines, pending, model, isFailing } = options;

  function planWith(changed: readonly Machine[]): Plan {
    return withMachines(scheduler, machines, changed, () => scheduler.plan());
  }

  const waitingWith = memoize((count: number) => {
    const added = [...pending, ...Array.from({ length: count }, () => model)];
    // The IDs are reused, and MachineID= cannot match them.
    const { waiting } = planWith(added.map((each, i) => ({ ...each, id: `(new ${i + 1})` })));
    return waiting.filter((unit) => !isFailing(unit));
  });

  const planWithout = memoize((id: string | undefined) => {
    const leaving = [...machines.values()].filter(
      (each) => each.id === id || each.availability === "draining",
    );
    return planWith(leaving.map((each) => ({ ...each, availability: "leaving" })));
  });

  return {
    demand(limit) {
      const none = { machines: 0, units: [] };
      if (limit <= 0 || scheduler.plan().waiting.length === 0) return none;
      const before = waitingWith(0);
      const fewest = before.length === 0 ? 0 : waitingWith(limit).length;
      if (fewest >= before.length) return none;
      let count = 1;
      while (waitingWith(count).length > fewest) count++;
      const after = new Set(waitingWith(count));
      return { machines: count, units: before.filter((unit) => !after.has(unit)) };
    },
    canEmpty(id) {
      const [before, after] = [planWithout(undefined), planWithout(id)];
      const anyway = new Set(evictionsOf(before).map(({ unit }) => unit));
      const waiting = new Set(after.waiting);
      const isHarmless = ({ unit, machine }: Action): boolean =>
        machine === id ? !waiting.has(unit) : anyway.has(unit);
      return evictionsOf(after).every(isHarmless) && waiting.size <= before.waiting.length;
    },
    canDrain: memoize(
      (id: string) =>
        scheduler.plan().actions.length > 0 ||
        scheduler.drain(Infinity).some(({ machine }) => machine === id),
    ),
  };
}

/** Calls `ask` while the scheduler has the `changed` machines in place of, or besides, the live ones. */
export function withMachines<T>(
  scheduler: Scheduler,
  live: ReadonlyMap<string, Machine>,
  changed: readonly Machine[],
  ask: () => T,
): T {
  scheduler.apply({ machines: new Map(changed.map((each) => [each.id, each])) });
  try {
    return ask();
  } finally {
    scheduler.apply({ machines: new Map(changed.map(({ id }) => [id, live.get(id)])) });
  }
}

function evictionsOf({ actions }: Plan): Action[] {
  return actions.filter(({ type }) => type === "unschedule");
}

function memoize<Key, Value>(compute: (key: Key) => Value): (key: Key) => Value {
  const known = new Map<Key, Value>();
  return (key) => {
    if (!known.has(key)) known.set(key, compute(key));
    return known.get(key) as Value;
  };
}
