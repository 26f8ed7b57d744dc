import { statfs } from "node:fs/promises";
import { availableParallelism, freemem, loadavg, totalmem } from "node:os";
import {
  ClientError,
  type ClusterInfo,
  type Health,
  type MachineReport,
  type Reports,
  type UnitUsage,
} from "@flotilla/client";
import { readText } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import type { Supervisor } from "@flotilla/supervisor";
import { cgroupControllers } from "../cgroup-controllers.js";
import { exposedListeners } from "../config/api-access.js";
import type { MisspeltVariable } from "../config/misspelt-variables.js";
import type { Config } from "../config/options.js";
import { withLimit } from "../limited.js";
import type { ClusterView } from "../state/view/cluster-view.js";
import { certificateDates } from "./certificate-dates.js";
import { clockSkew } from "./clock-skew.js";
import { type Checks, runChecks } from "./doctor/checks.js";
import { sendJson } from "./http-errors.js";
import { isReachable } from "./is-reachable.js";
import type { Peers } from "./peers.js";
import type { Router } from "./router.js";

export interface ReportRoutesOptions {
  readonly view: ClusterView;
  readonly peers: Peers;
  readonly supervisor: Pick<Supervisor, "list" | "status">;
  readonly health: () => Health;
  readonly cluster: () => ClusterInfo;
  readonly config: Config;
  readonly misspelt: readonly MisspeltVariable[];
  readonly checks: readonly Checks[];
}

/** A machine's own report. The requester computes the clock skew. */
type OwnReport = Omit<MachineReport, "clockAheadMs"> & {
  /** The start and end of the request, by the reporting machine's clock. */
  readonly began: number;
  readonly ended: number;
};

const LOCAL = "GET /flotilla/v1/local/report";
/** A report takes a second if a store member does not answer. */
const DOWN_MS = 2_000;

/**
 * Registers the routes that collect each machine's report of its health and its units' resource
 * usage.
 */
export function reportRoutes(router: Router, options: ReportRoutesOptions): void {
  const checks = options.checks.flatMap(({ machine }) => machine ?? []);
  router
    .on(
      LOCAL,
      async ({ response, query, signal }) => {
        const [report, findings] = await Promise.all([
          ownReport(options),
          query.has("findings") ? runChecks(checks, options.config.name, signal) : undefined,
        ]);
        sendJson(response, 200, { ...report, findings, ended: Date.now() });
      },
      { workers: true },
    )
    .on("GET /flotilla/v1/reports", async ({ response, signal }) => {
      sendJson(response, 200, await collectReports(options, { signal }));
    });
}

/** Asks every live machine for its report. */
export async function collectReports(
  { view, peers }: Pick<ReportRoutesOptions, "view" | "peers">,
  { signal, withFindings }: { readonly signal: AbortSignal; readonly withFindings?: boolean },
): Promise<Reports> {
  const route = withFindings ? (`${LOCAL}?findings` as const) : LOCAL;
  const reports: MachineReport[] = [];
  const silent: Reports["silent"][number][] = [];
  const ask = async (machine: string, name: string): Promise<void> => {
    const asked = Date.now();
    try {
      const text = await readText(await peers.open(machine, { route, signal }));
      const { began, ended, ...rest } = JSON.parse(text) as OwnReport;
      const clockAheadMs = clockSkew({ asked, began, ended, answered: Date.now() });
      reports.push({ ...rest, clockAheadMs });
    } catch (error) {
      const cause = error instanceof Error ? error.cause : undefined;
      const isStarting = ClientError.is(cause) && cause.code === "store-unavailable";
      silent.push({ machine, name, reason: messageOf(error), ...(isStarting && { isStarting }) });
    }
  };
  await Promise.all([...view.machines].map(([id, { value }]) => ask(id, value.name)));
  reports.sort((a, b) => (a.machine < b.machine ? -1 : 1));
  return { reports, silent };
}

/** Asks a member that holds no lease for its report. Returns undefined if it does not answer in time. */
export async function reportOfDownMachine(
  peers: Peers,
  machine: string,
  cancel: AbortSignal,
): Promise<OwnReport | undefined> {
  return withLimit(cancel, DOWN_MS, async (signal) => {
    const answer = await peers.open(machine, { route: LOCAL, evenIfDown: true, signal });
    return JSON.parse(await readText(answer)) as OwnReport;
  }).catch(() => undefined);
}

async function ownReport(options: ReportRoutesOptions): Promise<Omit<OwnReport, "ended">> {
  const began = Date.now();
  const { supervisor, config, health, cluster } = options;
  const dataDirectory = config["data-dir"];
  const { machine, name, version, store } = cluster();
  const urls = store.members.flatMap(({ clientUrls }) => clientUrls);
  const [disk, certificates, units, cgroups, reached] = await Promise.all([
    statfs(dataDirectory),
    certificateDates(config),
    Promise.all(supervisor.list().map((unit) => usageOf(unit.name, supervisor))),
    cgroupControllers(machine),
    Promise.all(urls.map(isReachable)),
  ]);
  return {
    machine,
    name,
    version,
    cpus: availableParallelism(),
    load: loadavg()[0] ?? 0,
    memory: { totalBytes: totalmem(), freeBytes: freemem() },
    disk: {
      path: dataDirectory,
      totalBytes: disk.blocks * disk.bsize,
      freeBytes: disk.bavail * disk.bsize,
    },
    cgroups,
    certificates,
    store: health().store,
    unreachable: urls.filter((_, i) => !reached[i]),
    units: units.flat(),
    exposedListeners: exposedListeners(config).map(({ port, isOpen, what, hint }) => ({
      option: port,
      open: isOpen,
      problem: what,
      hint,
    })),
    unknownVariables: options.misspelt,
    began,
  };
}

/** Returns no entry for a unit that was just unloaded. */
async function usageOf(
  unit: string,
  supervisor: ReportRoutesOptions["supervisor"],
): Promise<UnitUsage[]> {
  const status = await supervisor.status(unit);
  if (status === undefined) return [];
  const { active, cpuUsec, memoryBytes, tasks } = status;
  return [
    {
      unit,
      active,
      ...(cpuUsec === undefined ? {} : { cpuUsec }),
      ...(memoryBytes === undefined ? {} : { memoryBytes }),
      ...(tasks === undefined ? {} : { tasks }),
    },
  ];
}
