/** The tables' rows, in order. The end of a key gives the unit: see {@link shown}. */
export const ROWS = {
  firstUp: "First `up` of three services: pull, build, healthy",
  eagerFirstUp: "First `up`, with `start_interval: 250ms` for the database",
  eagerDatabase: "`up` of the database alone on a new volume, with `start_interval: 250ms`",
  everySecondDatabase: "`up` of the database alone on a new volume, with `interval: 1s`",
  defaultDatabase: "The same with Docker's default interval of 30 s",
  unchangedUp: "Unchanged `up`",
  edit: "Edit one line, `up --build`",
  editUnmonitored: "The same with `monitor: 0s`",
  down: "`down`",
  upAgain: "`up` after `down`",
  ps: "`compose ps`",
  exec: "`compose exec`",
  run: "`run --rm`",
  firstBuild: "First build, 20,000 files",
  unchangedBuild: "The same, unchanged",
  changedBuild: "The same, one file changed",
  manyUp: "`up` of 100 containers",
  manyDown: "`down` of 100 containers",
  idleMemory: "Idle memory",
  manyMemory: "Memory with 100 containers",
  spread: "30 containers on three machines",
  failover: "Failover of 10 containers",
  laptop: "A laptop 50 ms away updates three replicas behind ingress",
  laptopFailures: "Failed requests during those updates, all rounds",
  serviceLookups: "2,000 look-ups of a service, without stalls",
  serviceStalls: "Stalled look-ups of a service, all rounds",
  outsideLookups: "2,000 look-ups of an outside name, without stalls",
  outsideStalls: "Stalled look-ups of an outside name, all rounds",
  roundTrips: "30,000 round trips between two services",
  intoExec: "300 MB into `exec`",
  outOfExec: "300 MB out of `exec`",
  copy: "`cp` of 300 MB",
  writeLog: "Writing 200,000 log lines",
  readLog: "Reading them",
  linesMissing: "Missing lines, all rounds",
  idleCpu: "Idle CPU with 20 containers, in a minute",
  powerOn: "Boot after a power cut, until 20 containers run",
  reboot: "The same after a clean shutdown",
  listLatency: "Docker's API: list of 200 containers",
  inspectLatency: "Docker's API: inspection of one of them",
  statsCpu: "Docker's API: CPU for 200 stats streams, in 10 s",
  samplesMissing: "Missing samples of those streams, all rounds",
  homeFirstUp: "Home server: first `up -d` of a project with a health check",
  homeFirstStart: "Home server: first `up -d --no-wait`",
  homeChangedUp: "Home server: `up -d` of one changed container",
  homeChangedStart: "Home server: `up -d --no-wait` of one changed container",
  homeUnchangedUp: "Home server: unchanged `up -d`",
  homeTraefik: "Home server: 5,000 requests through Traefik",
  homeIngress: "Home server: 5,000 requests through ingress (Docker: Traefik)",
  homeConnections: "Home server: 2,000 connections over IPv6",
  homeDownload: "Home server: a download of 300 MB over IPv6",
  homeBoot: "Home server: boot after a power cut, until all sites answer",
} as const;

/** What every scenario records besides its own rows. */
const COSTS = { Cpu: "CPU time", Written: "bytes written", Memory: "memory afterwards" } as const;

/** The key of a row. That of a cost is the scenario's name and the kind, as in `build/Cpu`. */
export type Row = keyof typeof ROWS | `${string}/${keyof typeof COSTS}`;

export function isCost(row: Row): boolean {
  return row.includes("/");
}

export function titleOf(row: Row): string {
  if (!isCost(row)) return ROWS[row as keyof typeof ROWS];
  const [scenario, kind] = row.split("/");
  return `Scenario \`${scenario}\`: ${COSTS[kind as keyof typeof COSTS]}`;
}

/**
 * The rows in which a health check on new data waits as long as Docker's does.
 * The rows with `start_interval` have the same work without that wait.
 */
export const WAITING_ROWS: readonly Row[] = [
  "firstUp",
  "everySecondDatabase",
  "defaultDatabase",
  "homeFirstUp",
];

/** Whether a row counts events. Counts are added over the rounds, and have no ratio. */
export function isCount(row: Row): boolean {
  return /(Failures|Stalls|Missing)$/.test(row);
}

/** Formats a figure with its row's unit. NaN stands for a missing figure. */
export function shown(row: Row, value: number): string {
  if (Number.isNaN(value)) return "-";
  if (isCount(row)) return String(value);
  if (row.endsWith("Memory")) return `${value.toFixed(0)} MB`;
  if (row.endsWith("Written")) return `${value.toFixed(1)} MB`;
  if (row.endsWith("Latency")) return `${value.toFixed(value < 10 ? 2 : 0)} ms`;
  if (row.endsWith("Cpu")) return `${value.toFixed(0)} ms`;
  return `${value.toFixed(value < 1 ? 2 : 1)} s`;
}
