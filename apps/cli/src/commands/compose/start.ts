import { fetchPlan } from "../../projects/deployment/plan.js";
import { deploy } from "../../projects/deployment/submit.js";
import { warnOfUnappliedEdits } from "../../projects/edits/warnings.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { readSelection } from "./selection.js";

/** `flotilla compose start`. Like Docker's, it waits for health only where `depends_on` does. */
export async function start(invocation: Invocation, names: readonly string[]): Promise<void> {
  const project = await projectNameOf(invocation);
  const selection = await readSelection(invocation, names);
  const request = { action: "start", ...selection } as const;

  const plan = await fetchPlan(invocation.context, project, request);
  const services = plan.services.map(({ service }) => service);
  await warnOfUnappliedEdits(invocation, "start", project, services);
  await deploy(invocation.context, project, request);
}
