import { missedRequests, unconfirmedStops } from "@flotilla/client/internal";
import { parseSignal } from "@flotilla/units";
import { CliError } from "../../errors.js";
import { lifecycleOf } from "../../projects/cluster-lifecycle.js";
import { fetchPlan, printWarnings } from "../../projects/deployment/plan.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { failIfUndone } from "../../projects/undone.js";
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

  const killed = await context.api.deployments.kill(project, { signal, ...selection });
  if (!killed.some(({ isSignalled }) => isSignalled)) context.note("no container to kill");
  const stopped = new Set(killed.flatMap(({ unit, isStopped }) => (isStopped ? unit : [])));
  if (stopped.size > 0) await lifecycleOf(context).untilStopped(stopped);

  // A kill is no deployment, so the cluster keeps no record of it.
  const { reaches = [] } = plan;
  const down = await context.api.downMachines();
  const unconfirmed = reaches.filter((each) => unconfirmedStops([each], down).length > 0);
  await reportKill(context, killed, signal, unconfirmed);
  const undone =
    signal === "SIGKILL"
      ? unconfirmedStops(reaches, down)
      : missedRequests(`send ${signal} to`, reaches, down);
  failIfUndone(context, undone);
}
