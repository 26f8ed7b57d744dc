import type { Context } from "../../../context.js";
import { printable } from "../../../output/printable.js";
import { type DeployedService, timerOf } from "../deployed.js";

/** Starts or stops the timers of those services that are scheduled. */
export async function setTimers(
  { api, output }: Context,
  services: readonly DeployedService[],
  desired: "launched" | "loaded",
): Promise<void> {
  const starts = desired === "launched";
  for (const service of services) {
    const timer = timerOf(service);
    if (timer === undefined || (timer.desired === "launched") === starts) continue;
    await api.put(timer.name, { desired });
    await output.say(
      `  ${printable(service.service)}: ${starts ? "scheduled" : "schedule stopped"}\n`,
    );
  }
}
