import { setTimeout as sleep } from "node:timers/promises";
import type { PoolInfo, PoolMachineInfo } from "@flotilla/client";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import { printable } from "../../output/printable.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { ago } from "../../output/times.js";

export interface SizeFlags {
  readonly min?: string;
  readonly max?: string;
}

export interface RemoveFlags {
  readonly keepServers?: boolean;
  readonly block: boolean;
}

const POLL_MS = 500;
/** Longer than a pool's limits for a drain and a stop together. */
const REMOVAL_MS = 1_200_000;

const POOL_COLUMNS: Columns<PoolInfo> = {
  name: ({ name }) => name,
  provider: ({ provider }) => provider,
  min: ({ min }) => String(min),
  max: ({ max }) => String(max),
  ready: ({ machines }) => String(machines.filter((each) => stateOf(each) === "ready").length),
  status: statusOf,
};

const MACHINE_COLUMNS: Columns<PoolMachineInfo> = {
  name: ({ name }) => name,
  state: stateOf,
  since: ({ since }) => ago(Date.now() - since),
  server: ({ server = "" }) => printable(server),
  reason: ({ reason, keptBecause }) => printable(keptBecause ? `kept: ${keptBecause}` : reason),
};

export async function listPools({ api, output }: Context, name: string | undefined): Promise<void> {
  const pools = await api.pools.list();
  const table = <Row>(rows: readonly Row[], columns: Columns<Row>): string =>
    rowsText(rows, columns, Object.keys(columns), output);
  if (name === undefined) {
    return output.show(pools, () => table(pools, POOL_COLUMNS) + pools.map(problemsText).join(""));
  }
  const pool = pools.find((each) => each.name === name);
  if (pool === undefined) {
    throw new CliError(`there is no pool ${name}`, { hint: "flotilla pool ls lists them" });
  }
  await output.show(pool, () => table(pool.machines, MACHINE_COLUMNS) + problemsText(pool));
}

export async function scalePool(
  { api, output }: Context,
  name: string,
  count: string | undefined,
  { min, max }: SizeFlags,
): Promise<void> {
  if ((count === undefined) === (min === undefined && max === undefined)) {
    throw new CliError("give either a count, or --min and --max", { exitCode: 2 });
  }
  const size = count === undefined ? undefined : numberOption("count", count);
  const pool = await api.pools.scale(name, {
    ...(size !== undefined && { min: size, max: size }),
    ...(min !== undefined && { min: numberOption("--min", min) }),
    ...(max !== undefined && { max: numberOption("--max", max) }),
  });
  await output.show(pool, () => `Pool ${name} is scaled to ${limitsText(pool)}\n`);
}

export async function removePool(
  { api, output }: Context,
  name: string,
  { keepServers = false, block }: RemoveFlags,
): Promise<void> {
  await api.pools.remove(name, { keepServers });
  const deadline = performance.now() + REMOVAL_MS;
  const printed = new Set<string>();
  while (block) {
    const pool = (await api.pools.list()).find((each) => each.name === name);
    if (pool === undefined) break;
    const lines = [
      ...pool.machines.map((machine) => `${machine.name} is ${stateOf(machine)}`),
      ...pool.problems.map(({ message }) => printable(message)),
    ];
    for (const line of lines) if (!printed.has(line)) await output.say(`${line}\n`);
    for (const line of lines) printed.add(line);
    if (performance.now() > deadline) {
      const hint = "Flotilla keeps trying; see flotilla doctor";
      throw new CliError(`the pool ${name} still has machines`, { hint });
    }
    await sleep(POLL_MS);
  }
  await output.show({ name, result: block ? "removed" : "removing" }, () =>
    block ? `Removed pool ${name}\n` : `Removing pool ${name}\n`,
  );
}

/** Returns a pool's limits, such as `1 to 5 machines`. */
export function limitsText({ min, max }: PoolInfo): string {
  if (min !== max) return `${min} to ${max} machines`;
  return max === 1 ? "1 machine" : `${max} machines`;
}

function stateOf({ state, up }: PoolMachineInfo): string {
  return state === "ready" && !up ? "down" : state;
}

function statusOf({ removing, machines }: PoolInfo): string {
  const states = machines.map(stateOf).filter((state) => state !== "ready");
  const counts = [...new Set(states)].map(
    (state) => `${states.filter((each) => each === state).length} ${state}`,
  );
  return [...(removing ? ["being removed"] : []), ...counts].join(", ");
}

function problemsText({ name, problems }: PoolInfo): string {
  const lines = problems.flatMap(({ message, hint, retryAt }) => [
    `${name}: ${message}${retryAt > Date.now() ? `; retrying in ${ago(retryAt - Date.now())}` : ""}`,
    ...(hint === undefined ? [] : [`  hint: ${hint}`]),
  ]);
  return lines.map((line) => `${printable(line)}\n`).join("");
}
