import type { RollingRestartInfo } from "@flotilla/client";
import type { Context } from "../../../context.js";
import { CliError } from "../../../errors.js";
import { hostNames } from "../../../output/machine-names.js";
import { printable } from "../../../output/printable.js";
import { followRestart } from "../../../units/rolling-restart.js";
import { containerName } from "../deployed.js";
import { lastLines } from "../up/last-lines.js";

/** Reports a service's rolling restart until it ends. Rejects with the failed container's last lines. */
export async function finishRestart(
  context: Context,
  service: string,
  begun: RollingRestartInfo,
): Promise<void> {
  const { api, output } = context;
  const machineName = hostNames(context);
  const { phase, reason, failure } = await followRestart(api, begun, async ({ name, machine }) => {
    const where = machine === undefined ? "" : ` on ${await machineName(machine)}`;
    await output.say(`  ${printable(`${containerName(service, name)}: restarted${where}`)}\n`);
  });
  if (phase === "done") return;
  const { unit = begun.name, container = unit, machine } = failure ?? {};
  throw new CliError(
    `cannot restart ${service}: ${reason.replace(unit, containerName(service, unit))}`,
    {
      code: "service-failed",
      details: await lastLines(api, container, { replaced: false, machine }),
      hint: `the remaining replicas were left running; flotilla compose logs ${service} shows more`,
    },
  );
}
