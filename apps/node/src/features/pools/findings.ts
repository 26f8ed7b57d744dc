import type { FindingCode, KnownFinding } from "@flotilla/client";
import { hasCapability, isOneOf } from "@flotilla/internal";
import type { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import type { UnitModels } from "../../state/units/unit-models.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { forecastOf } from "./forecast.js";
import { forecastInput } from "./forecast-input.js";
import { type ObservedMachine, observeMachines } from "./observe.js";
import { type Pool, problemsOf, unreadableForPools } from "./record-helpers.js";

interface Sources {
  readonly view: ClusterView;
  readonly models: UnitModels;
  readonly planner: ClusterPlanner;
}

/** Returns the problems of all pools, for `flotilla doctor`. */
export function poolFindings(sources: Sources): KnownFinding[] {
  const { view } = sources;
  const findings = [...view.records.pool].flatMap(([name, { value }]) =>
    findingsOfPool(name, value, sources),
  );
  const stopped = (why: string, hint: string): void => {
    const what = `pools add and remove no machines: ${why}`;
    findings.push({ severity: "error", code: "pools-stopped", where: "cluster", what, hint });
  };
  const unreadable = unreadableForPools(view);
  if (unreadable !== undefined) {
    stopped(
      `the record ${unreadable} cannot be read`,
      "upgrade the managers, or repair the record",
    );
  }
  const leader = view.machines.get(view.engine?.value ?? "")?.value;
  if (leader !== undefined && !hasCapability(leader, "pools")) {
    stopped(`the leader ${leader.name} does not support them`, `upgrade ${leader.name}`);
  }
  return findings;
}

function findingsOfPool(
  name: string,
  pool: Pool,
  { view, models, planner }: Sources,
): KnownFinding[] {
  const findings: KnownFinding[] = [];
  const add = (
    severity: KnownFinding["severity"],
    code: FindingCode,
    what: string,
    hint: string,
  ): void => void findings.push({ severity, code, where: `pool ${name}`, what, hint });
  for (const { code, message, hint, count } of problemsOf(name, view)) {
    const isPermanent = code === "authentication" || code === "invalid";
    const what = count === 1 ? message : `${message} (${count} failures in a row)`;
    const fallback = "the pool retries with backoff; flotilla pool ls shows when";
    add(isPermanent ? "error" : "warning", `pool-${code}`, what, hint ?? fallback);
  }
  const machines = observeMachines(name, view, models);
  const staying = machines.filter(({ record }) =>
    isOneOf(record.state, ["creating", "joining", "ready"]),
  );
  const isOver = staying.length > (pool.removing ? 0 : pool.max);
  for (const machine of machines) {
    const error = machine.record.deletion?.error;
    if (error !== undefined) {
      const what = `cannot delete the server of ${machine.name}: ${error}`;
      add("warning", "pool-delete-failed", what, "fix the cause, or delete it at the provider");
    }
    if (machine.protection !== undefined && (isOver || machine.live === undefined)) {
      const hint = "demote it, or move or remove its data; the pool then deletes it";
      add("warning", "pool-machine-kept", keptText(machine), hint);
    }
  }
  const { unknownServers = [] } = view.records.poolStatus.get(name)?.value ?? {};
  if (unknownServers.length > 0) {
    const what = `servers have the pool's tags, but it did not create them: ${unknownServers.join(", ")}`;
    const hint = "the pool never deletes them; delete them at the provider, or remove their tags";
    add("warning", "pool-unknown-server", what, hint);
  }
  const isFull = !pool.removing && staying.length >= pool.max;
  const [unit] = isFull ? forecastOf(forecastInput(name, view, planner)).demand(1).units : [];
  if (unit !== undefined) {
    const what = `${unit} is waiting for a machine, but the pool has its maximum of ${pool.max}`;
    add("warning", "pool-full", what, `flotilla pool scale ${name} --max ${pool.max + 1}`);
  }
  return findings;
}

function keptText({ name, live, protection }: ObservedMachine): string {
  return `${name} is ${live ? "surplus" : "down"}, and is not deleted because ${protection}`;
}
