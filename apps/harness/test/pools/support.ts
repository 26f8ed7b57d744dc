import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Client, PoolInfo } from "@flotilla/client";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";

/** Flags for daemons that share a network namespace, or need no containers. */
export const PLAIN = ["network=false", "ingress=false"];

/** A manager with these flags has no room for `UNIT`, so the unit waits for a machine of a pool. */
export const FLAGS = [...PLAIN.map((option) => `--${option}`), "--capacity=cpu=0.5"];
export const UNIT = "[Service]\nExecStart=/bin/sleep 100000\n[X-Flotilla]\nCPU=1\n";

/** The options of `pool create` for local machines with long leases and no outside resolver. */
export function localPool(directory: string, ...daemonOptions: string[]): string[] {
  const ttl = daemonOptions.some((each) => each.startsWith("machine-ttl"))
    ? []
    : ["machine-ttl=30"];
  const options = [...ttl, "dns-forward=127.0.0.1:5300", ...daemonOptions];
  return [
    ...["--provider=local", `--directory=${directory}`],
    ...options.map((option) => `--daemon-option=${option}`),
  ];
}

/** The servers that exist, read from the provider's directory and not from the cluster. */
export function serversIn(directory: string): { path: string; name: string }[] {
  return readdirSync(directory)
    .filter((id) => /^[\da-f]{12}$/.test(id) && existsSync(join(directory, id, "server.json")))
    .map((id) => join(directory, id))
    .map((path) => ({ path, ...JSON.parse(readFileSync(join(path, "server.json"), "utf8")) }));
}

/** Waits until a pool has exactly so many machines and all are up. Abandoned requests do not count. */
export function readyMachines(api: Client, name: string, count: number): Promise<string[]> {
  return waitFor(
    `${count} machines in the pool ${name}`,
    async () => {
      const pool = (await api.pools.list()).find((each) => each.name === name) as PoolInfo;
      const machines = pool.machines.filter(({ state }) => state !== "abandoned");
      const states = machines.map(({ state, up }) => (up ? state : `${state}, not up`));
      expect(states, JSON.stringify(pool.problems)).toEqual(Array(count).fill("ready"));
      return machines.map((machine) => machine.name);
    },
    { timeoutMs: 400_000 },
  );
}
