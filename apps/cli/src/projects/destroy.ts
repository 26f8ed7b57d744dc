import { type Client, ClientError } from "@flotilla/client";
import { concurrently } from "@flotilla/internal";
import { CliError } from "../errors.js";
import { ClusterPoller } from "./cluster-poller.js";

/** How long a stop may take, in milliseconds. */
const STOP_MS = 600_000;

/** Destroys the units of one-off containers, and waits until no machine has them. */
export async function destroyAndWait(api: Client, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  await concurrently(names, (name) => api.destroy(name).catch(ignoreUnknownUnit));

  using poller = new ClusterPoller(api);
  const deadline = performance.now() + STOP_MS;
  for (;;) {
    const { states } = await poller.next();
    const left = states.find(({ name }) => names.includes(name));
    if (left === undefined) return;
    if (performance.now() < deadline) continue;
    throw new CliError(`timed out waiting for ${left.name} to stop`, {
      code: "timeout",
      hint: "run the command again to remove the remaining containers",
    });
  }
}

function ignoreUnknownUnit(error: unknown): void {
  if (!ClientError.is(error) || error.code !== "unknown-unit") throw error;
}
