import { type ClusterInfo, type Diagnosis, diagnose } from "@flotilla/client";
import type { ClusterView } from "../../state/cluster-view.js";
import { sendJson } from "../http-errors.js";
import type { Peers } from "../peers.js";
import { collectReports } from "../report-routes.js";
import type { Router } from "../router.js";
import type { UnitReader } from "../unit-info.js";
import { type Checks, runChecks } from "./checks.js";
import { stateFindings } from "./state-findings.js";

export interface DoctorRouteOptions {
  readonly view: ClusterView;
  readonly peers: Peers;
  readonly reader: UnitReader;
  readonly cluster: () => ClusterInfo;
  readonly checks: readonly Checks[];
}

/** Serves the findings of all machines and of the cluster-wide checks. */
export function doctorRoute(router: Router, options: DoctorRouteOptions): void {
  const { reader } = options;
  const checks = options.checks.flatMap(({ cluster }) => cluster ?? []);
  router.on("GET /flotilla/v1/doctor", async ({ response, signal }) => {
    const [reports, clusterFindings] = await Promise.all([
      collectReports(options, { signal, withFindings: true }),
      runChecks(checks, "cluster", signal),
    ]);
    const cluster = options.cluster();
    const findings = diagnose({
      ...reports,
      cluster,
      units: reader.names().flatMap((name) => reader.info(name) ?? []),
      states: reader.allStates(),
      findings: [...stateFindings(options.view, cluster), ...clusterFindings],
      now: Date.now(),
    });
    const machinesChecked = reports.reports.length;
    sendJson(response, 200, { findings, machinesChecked } satisfies Diagnosis);
  });
}
