import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { waitFor } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import { LONG_KINDS, type LongEvent } from "./long-connections.js";
import type { Site } from "./site.js";
import { HOST_NAME, type Stored, type Write } from "./writes.js";

const WRITER = join(REPOSITORY, "apps/harness/dist/bench-planned-writer.js");
/** The number of consecutive successes before and after an operation. */
const STEADY_WRITES = 30;

/** What the clients saw. */
export interface Traffic {
  readonly writes: readonly Write[];
  readonly longFailed: number;
}

/** Writes to the site before, during and after `work`. Unless it is quiet, long connections are open too. */
export async function trafficDuring(
  site: Site,
  { isQuiet }: { readonly isQuiet: boolean },
  work: () => Promise<unknown>,
): Promise<Traffic> {
  const [command = "", ...args] = [...site.client.host.enter, process.execPath, WRITER];
  if (!isQuiet) args.push("--long");
  const writer = spawn(command, [...args, ...site.addresses], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const closed = once(writer, "close");
  const writes: Write[] = [];
  const longEvents: LongEvent[] = [];
  createInterface(writer.stdout).on("line", (line) => {
    const event: Write | LongEvent = JSON.parse(line);
    if ("kind" in event) longEvents.push(event);
    else writes.push(event);
  });
  const longFailures = (): LongEvent[] => longEvents.filter(({ failure }) => failure !== undefined);

  async function untilSteady(): Promise<void> {
    const since = new Date().toISOString();
    await waitFor("steady traffic", () => {
      const latest = writes.filter(({ sentAt }) => sentAt > since).slice(-STEADY_WRITES);
      const failed = latest.find(({ failure }) => failure !== undefined);
      if (failed !== undefined) throw new Error(failed.failure);
      return latest.length === STEADY_WRITES;
    });
  }

  try {
    await untilSteady();
    if (!isQuiet) await waitFor("long connections", () => longEvents.length >= LONG_KINDS.length);
    const [early] = longFailures();
    if (early) throw new Error(`the ${early.kind} failed before the operation: ${early.failure}`);

    await work();
    await untilSteady();
  } finally {
    writer.stdin.end();
    await closed;
  }
  return { writes, longFailed: longFailures().length };
}

/** Waits until the application answers through an address, and returns all that it has stored. */
export function storedOrders(site: Site, address: string = site.addresses[0]!): Promise<Stored> {
  const curl = ["curl", "-sSf", "-m60", "-H", `Host: ${HOST_NAME}`, `http://${address}/orders`];
  const read = async (): Promise<Stored> => JSON.parse(await site.client.run(curl));
  return waitFor(`the application at ${address}`, read, { intervalMs: 500 });
}
