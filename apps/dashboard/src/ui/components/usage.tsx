import type { VNode } from "preact";
import { call } from "../api/http.js";
import type { Unit } from "../state/model.js";
import { addSample, type Reading, type UsageHistory } from "../state/usage.js";
import { useQuery } from "../state/use-query.js";
import { Chart, CPU, MEMORY } from "./chart.js";

/** Beyond this many units, one report of all machines is cheaper than a request for each. */
const SINGLE_REQUESTS_MAX = 8;

async function read(units: readonly Unit[], signal: AbortSignal): Promise<Reading[]> {
  const names = new Set(units.filter(({ states }) => states.length > 0).map(({ name }) => name));
  if (names.size > SINGLE_REQUESTS_MAX) {
    const { reports } = await call("GET /flotilla/v1/reports", { signal });
    return reports.flatMap(({ machine, units: usages }) =>
      usages
        .filter(({ unit }) => names.has(unit))
        .map((usage) => ({ ...usage, id: `${machine}/${usage.unit}` })),
    );
  }
  const results = await Promise.allSettled(
    [...names].map((name) =>
      call("GET /flotilla/v1/units/:name/status", { parameters: { name }, signal }),
    ),
  );
  return results
    .flatMap((result) => (result.status === "fulfilled" ? result.value : []))
    .map((status) => ({ ...status, id: `${status.machine}/${status.name}` }));
}

/** CPU and memory of units together, since the page was opened. */
export function Usage({ units }: { readonly units: readonly Unit[] }): VNode {
  const { data } = useQuery<UsageHistory>(
    async (signal, history) => addSample(history, await read(units, signal), Date.now()),
    { intervalMs: units.length > SINGLE_REQUESTS_MAX ? 5_000 : 2_000, onChange: false },
  );
  const samples = data?.samples ?? [];
  const timesMs = samples.map(({ timeMs }) => timeMs);
  const cpu = samples.map(({ cpuPercent }) => cpuPercent && 10 * cpuPercent);
  const memory = samples.map(({ memoryBytes }) => memoryBytes);
  return (
    <div class="charts">
      <Chart measure={CPU} timesMs={timesMs} lines={[{ label: "total", values: cpu }]} />
      <Chart measure={MEMORY} timesMs={timesMs} lines={[{ label: "total", values: memory }]} />
    </div>
  );
}
