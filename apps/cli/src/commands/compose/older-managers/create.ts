import type { ServicePlan } from "@flotilla/client";
import type { Context } from "../../../context.js";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { containerName, destroyUnits } from "../deployed.js";
import { statesOf } from "../status.js";
import type { ClusterPoller } from "../up/cluster-poller.js";
import type { Deployment } from "../up/pods.js";

/** Loading waits for the container that it replaces to stop. */
const LOAD_MS = 600_000;
const UNPLACED_MS = 10_000;

/** Carries out the plans of `up`, but leaves new and changed containers stopped on their machines. */
export async function createStopped(
  { api, output }: Context,
  services: readonly Deployment[],
  plans: readonly ServicePlan[],
  poller: ClusterPoller,
): Promise<void> {
  const created = new Map<string, string>();
  for (const { service, unit, content, instances, timer } of services) {
    const {
      action = "none",
      add = [],
      remove = [],
    } = plans.find((one) => one.service === service) ?? {};
    // A container that is due for a restart is only stopped, so that it keeps its files.
    const isKept = ["none", "start", "scale", "schedule", "restart"].includes(action);
    await destroyUnits(api, remove);
    if (!isKept) await api.put(unit, { content, desired: "inactive", replace: true });
    if (timer && action !== "none") {
      await api.put(timer.unit, { content: timer.content, desired: "loaded", replace: true });
    }
    for (const name of isKept && action !== "restart" ? add : instances) {
      // The stored file has the pins, so all replicas get the same image.
      const stored = (await api.unit(unit)).content;
      await api.put(name, { content: stored, desired: "loaded", replace: true });
      created.set(name, containerName(service, name));
    }
  }
  const began = performance.now();
  while (created.size > 0) {
    const { units, states } = await poller.next();
    const waitedMs = performance.now() - began;
    for (const [name, shown] of created) {
      const unit = units.find((one) => one.name === name);
      if (unit && statesOf(unit, states).every((one) => one?.hash === unit.hash && !one.launched)) {
        created.delete(name);
        await output.say(`  ${printable(shown)}: created\n`);
      } else if (!unit || waitedMs > (unit.unplaced === undefined ? LOAD_MS : UNPLACED_MS)) {
        throw new CliError(
          `cannot create ${shown}: ${unit?.unplaced ?? "no machine has loaded it"}`,
          {
            hint: `flotilla explain ${name} gives the reasons`,
          },
        );
      }
    }
  }
}
