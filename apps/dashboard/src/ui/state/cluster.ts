import type { CallerInfo, ClusterEvent, MachineInfo, Role } from "@flotilla/client";
import { batch, computed, type ReadonlySignal, type Signal, signal } from "@preact/signals";
import { readEvents } from "../api/events.js";
import { ApiError, call } from "../api/http.js";
import { joinUnits, type Unit } from "./model.js";
import { refresher } from "./refresher.js";
import { sleep } from "./sleep.js";

const EVENTS_MAX = 500;
/** Events trigger a refresh at once. The interval catches what has no event, such as pull progress. */
const REFRESH_MS = 5_000;
const RETRY_MAX_MS = 5_000;
const ROLES: readonly Role[] = ["read", "deploy", "admin"];

/** An event with a number that is unique in this tab. */
export type NumberedEvent = ClusterEvent & { readonly id: number };

export const caller: Signal<CallerInfo | undefined> = signal(undefined);
/** Undefined until the first response. Problems come first. */
export const units: Signal<readonly Unit[] | undefined> = signal(undefined);
export const machines: Signal<readonly MachineInfo[]> = signal([]);
/** Newest first. */
export const events: Signal<readonly NumberedEvent[]> = signal([]);
/** Set while the lists cannot be refreshed. */
export const failure: Signal<Error | undefined> = signal(undefined);
export const isStreaming: Signal<boolean> = signal(false);
/** Increases with every batch of events and every action. */
export const changes: Signal<number> = signal(0);

const knownNames = signal<ReadonlyMap<string, string>>(new Map());

export const unitsByName: ReadonlySignal<ReadonlyMap<string, Unit>> = computed(
  () => new Map(units.value?.map((unit) => [unit.name, unit])),
);

export function hasRole(needed: Role): boolean {
  return ROLES.indexOf(caller.value?.role ?? "read") >= ROLES.indexOf(needed);
}

/** The name of a machine, also of one that has left. */
export function machineName(id: string): string {
  return knownNames.value.get(id) ?? id.slice(0, 8);
}

export function rememberNames(named: readonly { id: string; name: string }[]): void {
  const added = named.filter(({ id, name }) => knownNames.peek().get(id) !== name);
  if (added.length === 0) return;
  knownNames.value = new Map([
    ...knownNames.peek(),
    ...added.map(({ id, name }) => [id, name] as const),
  ]);
}

/** Removes the previous user's data. */
export function forgetCluster(): void {
  batch(() => {
    caller.value = undefined;
    units.value = undefined;
    machines.value = [];
    events.value = [];
    failure.value = undefined;
  });
}

/** Keeps the signals of this module current until `signal` aborts. */
export function followCluster(signal: AbortSignal): void {
  const refresh = refresher(() => loadLists(signal), { intervalMs: REFRESH_MS }, signal);
  signal.addEventListener("abort", changes.subscribe(refresh));
  void followEvents(signal);
}

async function loadLists(signal: AbortSignal): Promise<void> {
  try {
    const [me, unitList, states, machineList] = await Promise.all([
      caller.peek() ?? call("GET /flotilla/v1/whoami", { signal }),
      call("GET /flotilla/v1/units", { signal }),
      call("GET /flotilla/v1/states", { signal }),
      call("GET /flotilla/v1/machines", { signal }),
    ]);
    batch(() => {
      caller.value = me;
      units.value = joinUnits(unitList, states);
      machines.value = machineList;
      rememberNames(machineList);
      failure.value = undefined;
    });
  } catch (error) {
    if (!signal.aborted) failure.value = error as Error;
  }
}

let nextEventId = 0;

async function followEvents(signal: AbortSignal): Promise<void> {
  let after = events.peek()[0]?.revision;
  for (let retryMs = 250; !signal.aborted; retryMs = Math.min(2 * retryMs, RETRY_MAX_MS)) {
    try {
      const query = after === undefined ? { back: EVENTS_MAX } : { after };
      for await (const received of readEvents(query, signal)) {
        if (received.length === 0) continue;
        retryMs = 250;
        after = received.at(-1)?.revision;
        addEvents(received);
      }
    } catch (error) {
      if (error instanceof ApiError && error.status === 410) {
        after = undefined;
        events.value = [];
      }
    }
    isStreaming.value = false;
    changes.value++;
    await sleep(retryMs, signal);
  }
}

function addEvents(received: readonly ClusterEvent[]): void {
  const added = received
    .filter(({ type }) => type !== "ready")
    .map((event) => ({ ...event, id: nextEventId++ }));
  batch(() => {
    rememberNames(received.flatMap((e) => ("name" in e ? [{ id: e.machine, name: e.name }] : [])));
    events.value = [...added.reverse(), ...events.peek()].slice(0, EVENTS_MAX);
    isStreaming.value = true;
    changes.value++;
  });
}
