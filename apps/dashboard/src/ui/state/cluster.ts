import type {
  CallerInfo,
  ClusterEvent,
  DownMachine,
  MachineInfo,
  ProjectInfo,
  Role,
  UnitInfo,
} from "@flotilla/client";
import { composeServiceOf, isServiceContainer, PlainLog } from "@flotilla/client/internal/status";
import { sleep } from "@flotilla/internal";
import { batch, computed, type ReadonlySignal, type Signal, signal } from "@preact/signals";
import { readEvents } from "../api/events.js";
import { ApiError, call } from "../api/http.js";
import { boundEvents } from "./event-buffer.js";
import { type Described, describeEvents } from "./event-text.js";
import type { Reword } from "./log-buffer.js";
import type { LogSource } from "./log-sources.js";
import {
  type Application,
  groupApplications,
  isHelper,
  isListed,
  isOwn,
  joinUnits,
  type Unit,
} from "./model.js";
import {
  type ComposeUnits,
  type DisplayName,
  displayName,
  guessComposeUnit,
  withComposeCommands,
  withDisplayNames,
} from "./names.js";
import { refresher } from "./refresher.js";
import { withVolumeNames } from "./resource-names.js";

/** Many revisions of the store have no event, or none that this user may see. */
const RECENT_REVISIONS = 2_000;
/** All that the embedded store keeps. */
const KEPT_REVISIONS = 50_000;
/** The number of waiting units whose reason is fetched with each refresh. */
const REASONS_MAX = 12;
/** Events trigger a refresh at once. The interval catches what has no event, such as pull progress. */
const REFRESH_MS = 5_000;
const RETRY_MAX_MS = 5_000;
const ROLES: readonly Role[] = ["read", "deploy", "admin"];

/** An event with a number that is unique in this tab. */
type NumberedEvent = ClusterEvent & { readonly id: number };
export type ShownEvent = Described<NumberedEvent>;

export const caller: Signal<CallerInfo | undefined> = signal(undefined);
/** Undefined until the first response. Problems come first. */
export const units: Signal<readonly Unit[] | undefined> = signal(undefined);
export const machines: Signal<readonly MachineInfo[]> = signal([]);
export const downMachines: Signal<readonly DownMachine[]> = signal([]);
export const projects: Signal<readonly ProjectInfo[]> = signal([]);
/** Newest first. */
const events: Signal<readonly NumberedEvent[]> = signal([]);
/** Set while the lists cannot be refreshed. */
export const failure: Signal<Error | undefined> = signal(undefined);
export const isStreaming: Signal<boolean> = signal(false);
/** Increases with every batch of events and every action. */
export const changes: Signal<number> = signal(0);

let nextEventId = 0;
/** The revision up to which {@link loadAllEvents} has read the events, if it has. */
let pastEnd: number | undefined;

const knownNames = signal<ReadonlyMap<string, string>>(new Map());

export const unitsByName: ReadonlySignal<ReadonlyMap<string, Unit>> = computed(
  () => new Map(units.value?.map((unit) => [unit.name, unit])),
);

/** The units that lists show and count. */
export const listedUnits: ReadonlySignal<readonly Unit[]> = computed(
  () => units.value?.filter(isListed) ?? [],
);

/** Someone who runs only containers need not know about units. */
export const unitNoun: ReadonlySignal<"Container" | "Unit"> = computed(() =>
  listedUnits.value.every(
    (unit) => isServiceContainer(unit) || composeServiceOf(unit) || unit.oneOff || isOwn(unit),
  )
    ? "Container"
    : "Unit",
);

/** Tells whether a project is a folder of units. Its record may come after its units, and outlasts them. */
export function isFolder(project: string): boolean {
  const hasUnit = units.value?.some(({ folder }) => folder === project) ?? false;
  return hasUnit || projects.value.some((one) => one.name === project && one.isFolder);
}

/** Returns the command that deploys a project in its directory. */
export function deployCommand(project: string): string {
  return isFolder(project) ? "flotilla deploy ./" : `flotilla compose -p ${project} up`;
}

/** With one machine, there is nothing to say about placement, quorums or drains. */
export const isSingleServer: ReadonlySignal<boolean> = computed(
  () => machines.value.length === 1 && downMachines.value.length === 0,
);

/** It keeps the units that events still mention after their removal. */
const composeUnits = signal<ComposeUnits>(new Map());

export const applications: ReadonlySignal<readonly Application[]> = computed(() =>
  groupApplications(
    units.value ?? [],
    projects.value.map(({ name }) => name),
  ),
);

/** The events in words, newest first. */
export const shownEvents: ReadonlySignal<readonly ShownEvent[]> = computed(() => {
  const isOfHelper = (event: ClusterEvent): boolean => {
    const unit = "unit" in event ? composeUnits.value.get(event.unit) : undefined;
    return unit !== undefined && isHelper(unit);
  };
  const shown = events.value.filter((event) => !isOfHelper(event));
  return describeEvents(shown, machineName, { isSingleServer: isSingleServer.value });
});

/** The name under which a unit is shown. */
export function nameOf(unit: string): DisplayName {
  return displayName(unit, composeUnits.value);
}

/** The name of a log in a sentence. */
export function sourceName({ name, removed }: LogSource): string {
  return `${removed ? "earlier containers of " : ""}${nameOf(name).text}`;
}

/** Tells whether a unit is shown as this service. A `container_name` may equal it, so the text does not decide. */
export function standsForService(unit: string, service: string): boolean {
  const { text, isContainer } = nameOf(unit);
  return text === service && !isContainer;
}

/** Returns a function that puts the logs of Compose's containers in Docker's words. It needs each log in order. */
export function plainWords(): Reword {
  const plain = new PlainLog();
  return (line) => (nameOf(line.unit).project === undefined ? line : plain.next(line));
}

/** A message of the cluster, with Compose's names for units and volumes, and names for short machine IDs. */
export function explained(message: string, within?: string): string {
  const named = withVolumeNames(withDisplayNames(message, composeUnits.value, within));
  return named.replaceAll(
    /\b[0-9a-f]{8}\b/g,
    (short) => [...knownNames.value].find(([id]) => id.startsWith(short))?.[1] ?? short,
  );
}

/** A hint of the cluster, with Compose's commands where they do the same. */
export function hintText(hint: string): string {
  return withComposeCommands(hint, composeUnits.value);
}

/** Whether the user is limited to a project. Routes about the whole cluster then refuse requests. */
export function isLimited(): boolean {
  return caller.value?.project !== undefined;
}

export function hasRole(needed: Role): boolean {
  return ROLES.indexOf(caller.value?.role ?? "read") >= ROLES.indexOf(needed);
}

/** The name of a machine, also of one that has left. */
export function machineName(id: string): string {
  return knownNames.value.get(id) ?? id.slice(0, 8);
}

/** Returns ` on NAME` for a sentence, or nothing on a single server. */
export function onMachine(name: string): string {
  return isSingleServer.value ? "" : ` on ${name}`;
}

/** Tells whether the machine with this name is down. */
export function isDown(name: string): boolean {
  return downMachines.value.some((machine) => machine.name === name);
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
    downMachines.value = [];
    projects.value = [];
    composeUnits.value = new Map();
    events.value = [];
    pastEnd = undefined;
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
    const [me, unitList, states, machineList, downList, projectList] = await Promise.all([
      caller.peek() ?? call("GET /flotilla/v1/whoami", { signal }),
      call("GET /flotilla/v1/units", { signal }),
      call("GET /flotilla/v1/states", { signal }),
      call("GET /flotilla/v1/machines", { signal }),
      call("GET /flotilla/v1/machines/down", { signal }),
      call("GET /flotilla/v1/projects", { query: { folders: true }, signal }),
    ]);
    const joined = joinUnits(unitList, states);
    // The first page does not wait for a second round of requests.
    const isFirst = units.peek() === undefined;
    const awaits = isFirst ? new Map<string, string>() : await loadReasons(joined, signal);
    // The user may have logged out meanwhile.
    if (signal.aborted) return;
    batch(() => {
      caller.value = me;
      units.value = awaits.size === 0 ? joined : joinUnits(unitList, states, awaits);
      projects.value = projectList;
      rememberComposeUnits(unitList);
      machines.value = machineList;
      downMachines.value = downList.filter(({ id }) => !machineList.some((up) => up.id === id));
      rememberNames([...downList, ...machineList]);
      failure.value = undefined;
    });
  } catch (error) {
    if (!signal.aborted) failure.value = error as Error;
  }
}

/** Only the route of a single unit says what it waits for. */
async function loadReasons(
  all: readonly Unit[],
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const waiting = all.filter(({ condition }) =>
    ["waiting", "pending", "not started"].includes(condition.label),
  );
  const details = await Promise.all(
    waiting
      .slice(0, REASONS_MAX)
      .map(({ name }) =>
        call("GET /flotilla/v1/units/:name", { parameters: { name }, signal }).catch(
          () => undefined,
        ),
      ),
  );
  return new Map(details.flatMap((unit) => (unit?.awaits ? [[unit.name, unit.awaits]] : [])));
}

function rememberComposeUnits(all: readonly UnitInfo[]): void {
  const before = composeUnits.peek();
  const projectNames = projects.peek().map(({ name }) => name);
  const listed = new Set(all.map(({ name }) => name));
  const mentioned = new Set(events.peek().flatMap((event) => ("unit" in event ? event.unit : [])));
  const gone = [...mentioned].filter((name) => !listed.has(name));
  const entries = [
    ...gone.map(
      (name) => [name, before.get(name) ?? guessComposeUnit(name, projectNames)] as const,
    ),
    ...all.map((unit) => [unit.name, unit.compose || unit.oneOff ? unit : undefined] as const),
  ];
  composeUnits.value = new Map(entries.flatMap(([name, unit]) => (unit ? [[name, unit]] : [])));
}

async function followEvents(signal: AbortSignal): Promise<void> {
  let after = events.peek()[0]?.revision;
  for (let retryMs = 250; !signal.aborted; retryMs = Math.min(2 * retryMs, RETRY_MAX_MS)) {
    try {
      const query = after === undefined ? { back: RECENT_REVISIONS } : { after };
      for await (const received of readEvents(query, signal)) {
        if (received.length === 0) continue;
        retryMs = 250;
        after = received.at(-1)?.revision;
        const unknown = received.filter(({ revision }) => revision > (pastEnd ?? 0));
        batch(() => {
          setEvents([...numbered(unknown), ...events.peek()]);
          isStreaming.value = true;
          changes.value++;
        });
      }
    } catch (error) {
      if (error instanceof ApiError && error.status === 410) {
        after = undefined;
        events.value = [];
        pastEnd = undefined;
      }
    }
    isStreaming.value = false;
    changes.value++;
    await sleep(retryMs, signal);
  }
}

/** Adds the events before the recent ones, once. A full list needs them, and a first page should not wait for them. */
export async function loadAllEvents(signal: AbortSignal): Promise<void> {
  if (pastEnd !== undefined) return;
  let past: NumberedEvent[] = [];
  let end: number | undefined;
  for await (const received of readEvents({ back: KEPT_REVISIONS, follow: false }, signal)) {
    past = boundEvents([...numbered(received), ...past]);
    end = received.find(({ type }) => type === "ready")?.revision ?? end;
  }
  if (end === undefined || signal.aborted) return;

  // Each revision comes from one of the two streams: the live one has only those after the other's end.
  pastEnd = end;
  setEvents([...events.peek().filter(({ revision }) => revision > end), ...past]);
}

/** Numbers a batch of the stream, and puts the newest first. */
function numbered(received: readonly ClusterEvent[]): NumberedEvent[] {
  rememberNames(received.flatMap((e) => ("name" in e ? [{ id: e.machine, name: e.name }] : [])));
  return received
    .filter(({ type }) => type !== "ready")
    .map((event) => ({ ...event, id: nextEventId++ }))
    .reverse();
}

function setEvents(all: readonly NumberedEvent[]): void {
  batch(() => {
    events.value = boundEvents(all);
    const listed = units.peek();
    if (listed !== undefined) rememberComposeUnits(listed);
  });
}
