import type { FeatureContext, RunningParts } from "../features/feature.js";

const ROUTE = "GET /flotilla/v1/local/registered";
const CONCURRENCY = 16;

/**
 * Asks each machine once whether its daemon is up, so that the restart grace can tell a restart of this
 * daemon from one of the whole cluster. The route exists only once a daemon has registered.
 * Returns a function that stops asking.
 */
export function startRollCall(
  { view, store, keys, peers, planner, machineId }: FeatureContext,
  { router, engine }: RunningParts,
): () => Promise<void> {
  const stopping = new AbortController();
  const { signal } = stopping;
  const stop = async (): Promise<void> => stopping.abort();
  router.on(ROUTE, ({ response }) => void response.writeHead(204).end());
  if (engine === undefined || view.schedule.size === 0) return stop;
  const waiting = [...view.machines.keys()].filter((id) => id !== machineId);
  const ask = async (machine: string): Promise<void> => {
    (await peers.open(machine, { route: ROUTE, signal })).resume();
    // Its record may be from before the restart, unless the view has caught up.
    const record = await store.get(keys.machine(machine), { signal });
    await view.reaches(record?.modRevision ?? 0);
    planner.grace?.noteAlive(machine);
  };
  const work = async (): Promise<void> => {
    for (let next = waiting.pop(); next && !signal.aborted; next = waiting.pop()) {
      await ask(next).catch(() => undefined);
    }
  };
  for (let i = 0; i < CONCURRENCY; i++) void work();
  return stop;
}
