import { parseSignal } from "@flotilla/units";
import { CliError } from "../../errors.js";
import { fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import {
  requireReached,
  requireStopped,
  track,
  withoutReport,
} from "../../projects/unreachable.js";
import { reportKill } from "./deployment/report-kill.js";
import { readSelection } from "./selection.js";

/** `flotilla compose kill`. As in Docker, a container that gets SIGKILL is not restarted. */
export async function kill(
  invocation: Invocation,
  names: readonly string[],
  options: { readonly signal: string },
): Promise<void> {
  const { context } = invocation;
  const signal = parseSignal(options.signal.toUpperCase());
  if (signal === undefined) {
    throw new CliError(`--signal: "${options.signal}" is not a signal`, { exitCode: 2 });
  }
  const project = await projectNameOf(invocation);
  const selection = await readSelection(invocation, names);

  // A kill selects the same containers as a stop, but does not wait for other deployments.
  const plan = await fetchPlan(context, project, { action: "stop", ...selection });
  printWarnings(context, plan);
  const reaches = signal === "SIGKILL" ? plan.reaches : withoutReport(plan.reaches);
  const findUnconfirmed = track(context.api, reaches);

  const killed = await context.api.deployments.kill(project, { signal, ...selection });
  await reportKill(context, killed, signal, findUnconfirmed);

  const missed = await findUnconfirmed();
  if (signal === "SIGKILL") requireStopped(missed);
  else requireReached(`send ${signal} to`, missed);
}
