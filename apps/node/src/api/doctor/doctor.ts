import { setTimeout as delay } from "node:timers/promises";
import type { AcceptedFinding, ClusterInfo, Diagnosis, Finding } from "@flotilla/client";
import { diagnose, machineDown } from "@flotilla/client/internal";
import { downMachines } from "../../state/membership/roster.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Peers } from "../peers.js";
import { collectReports, reportOfDownMachine } from "../report-routes.js";
import type { UnitReader } from "../unit-info.js";
import type { AcceptedFindings } from "./accepted.js";
import { type Checks, runChecks } from "./checks.js";
import { readClocks } from "./silent-clocks.js";
import { stateFindings, wasStopped } from "./state-findings.js";
import { stoppedUnitFindings } from "./stopped-units.js";
import { waitingUnitFindings } from "./waiting-units.js";

export interface DoctorOptions {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly peers: Peers;
  readonly reader: UnitReader;
  readonly cluster: () => ClusterInfo;
  readonly checks: readonly Checks[];
  readonly accepted: AcceptedFindings;
}

/** This many machines that are down are asked whether a clock or a disk is to blame. */
const DOWN_MAX = 20;
/** Metrics reuse a diagnosis for this long. */
const FRESH_MS = 15_000;
/** A scrape waits this long for a new diagnosis, and otherwise gets the previous one. */
const SCRAPE_WAIT_MS = 3_000;

/** Collects the findings of all machines and of the cluster-wide checks. */
export class Doctor {
  readonly #options: DoctorOptions;
  #latest: { readonly diagnosis: Diagnosis; readonly at: number } | undefined;
  #refreshing: Promise<unknown> | undefined;

  constructor(options: DoctorOptions) {
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<Diagnosis> {
    const { view, accepted } = this.#options;
    const { revision } = view;
    const { findings, machinesChecked } = await this.#examine(signal);
    const diagnosis = { ...accepted.divide(findings), machinesChecked };
    this.#latest = { diagnosis, at: performance.now() };

    // Only a manager may write. If that fails, the next diagnosis tries again.
    if (!view.isPartial && isComplete(findings)) {
      accepted.forgetLapsed(findings, revision).catch(() => undefined);
    }
    return diagnosis;
  }

  /** Accepts a present finding for the whole cluster. */
  async accept(id: string, author: string, signal: AbortSignal): Promise<AcceptedFinding> {
    const { findings } = await this.#examine(signal);
    const finding = await this.#options.accepted.accept(id, findings, author);
    this.#latest = undefined;
    return finding;
  }

  /** Makes an accepted finding count again. */
  async reopen(id: string): Promise<void> {
    await this.#options.accepted.undo(id);
    this.#latest = undefined;
  }

  async #examine(signal: AbortSignal): Promise<Diagnosis> {
    const { view, models, peers, reader } = this.#options;
    const checks = this.#options.checks.flatMap(({ cluster }) => cluster ?? []);
    const down = downMachines(view)
      .flatMap(({ id }) => {
        const member = view.records.member.get(id)?.value;
        return member === undefined ? [] : [{ ...member, id }];
      })
      .slice(0, DOWN_MAX);
    const [collected, clusterFindings, downClocks, downReports] = await Promise.all([
      collectReports(this.#options, { signal, withFindings: true }),
      runChecks(checks, "cluster", signal),
      readClocks(down, signal),
      Promise.all(down.map(({ id }) => reportOfDownMachine(peers, id, signal))),
    ]);
    // A removed machine keeps its lease for a moment, while it exits.
    const isListed = ({ machine }: { readonly machine: string }): boolean =>
      view.records.member.get(machine)?.value.removed !== true;
    const reports = {
      reports: collected.reports.filter(isListed),
      silent: collected.silent.filter(isListed),
    };
    const refusing = reports.silent.flatMap(
      ({ machine }) => view.machines.get(machine)?.value ?? [],
    );
    const clocks = [...downClocks, ...(await readClocks(refusing, signal))];
    // A cancelled run has taken every machine for silent.
    signal.throwIfAborted();
    const cluster = this.#options.cluster();
    const findings = diagnose({
      ...reports,
      cluster,
      clocks,
      disks: downReports.flatMap((report) => report ?? []),
      units: reader.names().flatMap((name) => reader.info(name) ?? []),
      states: reader.allStates().filter(({ name }) => !wasStopped(view, name)),
      findings: [
        ...stateFindings(view, cluster, models),
        ...waitingUnitFindings(view, models),
        ...stoppedUnitFindings(view, models),
        ...clusterFindings,
      ],
      now: Date.now(),
    });
    return { findings, machinesChecked: reports.reports.length };
  }

  /** Returns a diagnosis for metrics, or undefined if the first one is still in progress. */
  async recent(): Promise<Diagnosis | undefined> {
    if (this.#latest === undefined || performance.now() - this.#latest.at > FRESH_MS) {
      this.#refreshing ??= this.run(AbortSignal.timeout(FRESH_MS))
        .catch(() => undefined)
        .finally(() => {
          this.#refreshing = undefined;
        });
      await Promise.race([this.#refreshing, delay(SCRAPE_WAIT_MS, undefined, { ref: false })]);
    }
    return this.#latest?.diagnosis;
  }
}

/** Tells whether every check has run on every machine. */
function isComplete(findings: readonly Finding[]): boolean {
  const gaps: readonly string[] = [...machineDown("").codes, "check-failed"];
  return !findings.some(({ code }) => gaps.includes(code));
}
