import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { containersOf, isStopped } from "./containers.js";
import { selectDeployed, timerOf } from "./deployed.js";
import { follow } from "./deployment/follow.js";
import { deploymentsOn, olderManagers, submitInTurn } from "./deployment/submit.js";
import type { Invocation } from "./invocation.js";
import { warnOfLocalEdits } from "./local-edits.js";
import { readScope, type Scope } from "./scope.js";
import { selection } from "./stop.js";

/** `flotilla compose start`. Like Docker's, it waits for health only where `depends_on` does. */
export async function start(invocation: Invocation, names: readonly string[]): Promise<void> {
  const { context } = invocation;
  const scope = await readScope(invocation, names);
  const { project, snapshot, services } = scope;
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
  const listed = scope.omitted.length === 0 ? undefined : await servicesToStart(context, scope);
  const request = {
    ...({ action: "start", ...selection(names, undefined) } as const),
    ...(listed && { services: listed }),
  };
  const submitted = await submitInTurn(context, project, request);
  const wanted = selectDeployed(snapshot.units, project, []).filter(({ service }) =>
    submitted.plan.services.some((one) => one.service === service),
  );
  await warnOfLocalEdits(invocation, { project, snapshot, services: wanted });
  await follow(context, submitted);
}

/**
 * Returns the services to list in a request whose user has named none. The cluster would run a listed job
 * again, also one that completes while the request waits, so a job is listed only if it has yet to succeed.
 */
async function servicesToStart({ api }: Context, { services, snapshot }: Scope): Promise<string[]> {
  const listed: string[] = [];
  for (const one of services) {
    const containers = containersOf([one], snapshot);
    const isDue = containers.some((each) => isStopped(each) && each.status !== "completed");
    const first = isDue || timerOf(one) ? undefined : containers[0];
    const content = first && (await api.findUnit(first.unit.name))?.content;
    if (!/^Type=oneshot$/m.test(content ?? "")) listed.push(one.service);
  }
  return listed;
}
