import type { Finding } from "@flotilla/client";
import { collectDefaultMetrics, Gauge, Registry } from "prom-client";

export interface NodeGauges {
  readonly machines: () => number;
  readonly units: () => number;
  readonly loadedUnits: () => number;
  readonly unplacedUnits: () => number;
  readonly engineLeading: () => boolean;
  readonly engineDecisions: () => number;
  readonly storeConnected: () => boolean;
  readonly storeRevision: () => number;
  /** Undefined if this machine has no diagnosis. */
  readonly findings: () => Promise<readonly Finding[] | undefined>;
}

/**
 * Creates the registry of the daemon's and Node.js's metrics, read on each scrape. Names and base
 * units follow Prometheus.
 */
export function nodeMetrics(gauges: NodeGauges): Registry {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  const gauge = (name: string, help: string, read: () => number | boolean): void => {
    new Gauge({
      name: `flotilla_${name}`,
      help,
      registers: [registry],
      collect() {
        this.set(Number(read()));
      },
    });
  };
  gauge(
    "machines",
    "Number of live machines. A worker counts those that it follows.",
    gauges.machines,
  );
  gauge(
    "units",
    "Number of unit files in the cluster. A worker counts those that it follows.",
    gauges.units,
  );
  gauge("units_loaded", "Number of units loaded on this machine.", gauges.loadedUnits);
  gauge("units_unplaced", "Number of units waiting for a machine.", gauges.unplacedUnits);
  gauge(
    "engine_leading",
    "1 if this machine is the engine leader, otherwise 0.",
    gauges.engineLeading,
  );
  gauge(
    "engine_decisions",
    "Placement decisions written since the daemon started.",
    gauges.engineDecisions,
  );
  gauge("store_connected", "1 if the store is reachable, otherwise 0.", gauges.storeConnected);
  gauge(
    "store_revision",
    "Latest store revision that this machine has seen.",
    gauges.storeRevision,
  );
  new Gauge({
    name: "flotilla_finding",
    help: "1 for each finding of doctor. The label cause is empty for a root cause.",
    labelNames: ["id", "code", "where", "severity", "cause"],
    registers: [registry],
    async collect() {
      const findings = (await gauges.findings()) ?? [];
      this.reset();
      for (const { id = "", code, where, severity, cause = "" } of findings) {
        this.set({ id, code, where, severity, cause }, 1);
      }
    },
  });
  new Gauge({
    name: "flotilla_findings",
    help: "Number of findings of doctor.",
    labelNames: ["severity"],
    registers: [registry],
    async collect() {
      const findings = await gauges.findings();
      if (findings === undefined) return;
      for (const severity of ["error", "warning"]) {
        this.set({ severity }, findings.filter((each) => each.severity === severity).length);
      }
    },
  });
  return registry;
}
