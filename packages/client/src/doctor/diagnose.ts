import { isOneOf } from "@flotilla/internal";
import type { ClusterInfo } from "../api/cluster.js";
import type { Finding } from "../api/doctor.js";
import type { MachineReport, Reports } from "../api/reports.js";
import type { UnitInfo, UnitStateInfo } from "../api/units.js";
import { judgeServices } from "../status/service-verdict.js";
import { linkCauses } from "./causes.js";
import { clockFindings } from "./clocks.js";
import { inComposeTerms } from "./compose-terms.js";
import { diskFindings, machineFindings, silentMachine, versionFindings } from "./machines.js";
import { withSeverities } from "./services.js";
import { downMembers, storeFindings } from "./store.js";
import { unitFindings } from "./units.js";

/** The input of {@link diagnose}: what the API returns for the cluster, its machines and its units. */
export interface DiagnosisInput extends Reports {
  readonly cluster: ClusterInfo;
  readonly units?: readonly UnitInfo[];
  readonly states?: readonly UnitStateInfo[];
  /** The clocks of machines that sent no report: how many milliseconds each is ahead of `now`. */
  readonly clocks?: readonly { readonly name: string; readonly aheadMs: number }[];
  /** The disks of machines that hold no lease, but still answer. */
  readonly disks?: readonly Pick<MachineReport, "name" | "disk">[];
  /** Findings of other checks, to be merged into the result. */
  readonly findings?: readonly Finding[];
  /** Milliseconds since the epoch. */
  readonly now: number;
}

/** Returns the cluster's problems, each root cause before its consequences. Most callers want `Client.doctor` instead. */
export function diagnose(input: DiagnosisInput): Finding[] {
  const { cluster, reports, silent, units = [], states = [], findings = [], now } = input;
  const down = downMembers(cluster, input);
  const downUrls = down.flatMap(({ clientUrls }) => clientUrls);
  // These say the same as `unit-unplaced`, and have the way out.
  const waitsForData = new Set(
    findings.flatMap(({ code, where }) =>
      isOneOf(code, ["data-machine-down", "data-split"]) ? where : [],
    ),
  );
  const placeable = units.filter(({ name }) => !waitsForData.has(name));
  const all = [
    ...storeFindings(cluster, down, findings),
    ...silent.map(silentMachine),
    // A store member that is down has a more specific finding.
    ...findings.filter(
      ({ code, where }) => code !== "machine-down" || !down.some(({ name }) => name === where),
    ),
    ...clockFindings([
      ...reports.map(({ name, clockAheadMs }) => ({ name, aheadMs: clockAheadMs })),
      ...(input.clocks ?? []),
    ]),
    ...[...reports, ...(input.disks ?? [])].flatMap(diskFindings),
    ...reports.flatMap((report) => machineFindings(report, { cluster, downUrls, now })),
    ...versionFindings(reports),
    ...unitFindings(placeable, states, reports),
  ];
  const judged = withSeverities(all, judgeServices(units, states));
  return linkCauses(inComposeTerms(judged, units));
}
