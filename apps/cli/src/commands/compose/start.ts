import { CliError } from "../../errors.js";
import { readTargets } from "./containers.js";
import { selectDeployed } from "./deployed.js";
import { follow } from "./deployment/follow.js";
import { deploymentsOn, olderManagers, submitInTurn } from "./deployment/submit.js";
import type { Invocation } from "./invocation.js";
import { warnOfLocalEdits } from "./local-edits.js";
import { selection } from "./stop.js";

/** `flotilla compose start`. Like Docker's, it waits for health only where `depends_on` does. */
export async function start(invocation: Invocation, names: readonly string[]): Promise<void> {
  const { context } = invocation;
  const { project, snapshot, services } = await readTargets(invocation, names);
  const absent = names.find((name) => !services.some(({ service }) => service === name));
  if (absent !== undefined || services.length === 0) {
    const subject = absent === undefined ? `project ${project}` : `service ${absent}`;
    throw new CliError(`${subject} has no container to start`, {
      code: "not-found",
      hint: "flotilla compose up creates and starts it",
    });
  }
  if ((await deploymentsOn(context.api, project)) === undefined) {
    return (await olderManagers()).startServices(
      invocation,
      { project, snapshot, services },
      names,
    );
  }
  const request = { action: "start", ...selection(names, undefined) } as const;
  const submitted = await submitInTurn(context, project, request);
  const wanted = selectDeployed(snapshot.units, project, []).filter(({ service }) =>
    submitted.plan.services.some((one) => one.service === service),
  );
  await warnOfLocalEdits(invocation, { project, snapshot, services: wanted });
  await follow(context, submitted);
}
