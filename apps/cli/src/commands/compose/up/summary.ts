import { INGRESS_UNIT } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import type { Context } from "../../../context.js";
import { printable } from "../../../output/printable.js";
import { publishedPorts } from "../endpoints.js";
import { ingressUrls } from "../unit-details.js";
import type { ClusterPoller } from "./cluster-poller.js";
import type { ProjectPlan } from "./plan-text.js";

/** How long to wait for the proxies and first certificates, in milliseconds. */
const INGRESS_MS = 60_000;

/** Prints the result of a successful `up`, with the addresses that the project serves. */
export async function printSummary(
  context: Context,
  plan: ProjectPlan,
  services: readonly ConvertedService[],
  poller: ClusterPoller,
  isLimited: boolean,
): Promise<void> {
  const isChanged = plan.services.some(({ action }) => action !== "none");
  const served = services.filter(({ unit, content }) => ingressUrls(unit, content).length > 0);
  if (served.length > 0)
    await untilServed(context, served, isChanged ? poller : undefined, isLimited);
  const [portsOf, states] = await Promise.all([publishedPorts(context.api), context.api.states()]);
  const lines = services.flatMap(({ service, unit, content, instances, pod }) => {
    const attached = pod?.service === service ? pod.instances : instances;
    const own = states.filter(({ name }) => attached.includes(name));
    const ports = own.flatMap(({ name, machine }) => portsOf(name, machine));
    const all = [...ingressUrls(unit, content), ...ports];
    return all.length === 0 ? [] : `  ${service}: ${all.join(", ")}\n`;
  });
  const result = `Project ${plan.project} is ${isChanged ? "up" : "up to date"}.\n`;
  await context.output.show(plan, () => result + lines.join(""));
}

/** Warns instead of failing: a certificate may need DNS records that are not set yet. */
async function untilServed(
  { api, warn }: Context,
  services: readonly ConvertedService[],
  poller: ClusterPoller | undefined,
  isLimited: boolean,
): Promise<void> {
  const deadline = performance.now() + INGRESS_MS;
  const machines = await api.machines();
  const able = machines.filter(({ capabilities }) => capabilities?.includes("ingress")).length;
  for (;;) {
    const states = poller === undefined ? await api.states() : (await poller.next()).states;
    const { routes, proxies } = await api.ingress.info();
    const own = routes.filter(({ owners }) => services.some(({ unit }) => owners.includes(unit)));
    const pending = own.filter(({ certificate }) => certificate?.state === "pending");
    const running = proxies.filter(({ machine, error }) => {
      const state = states.find((one) => one.name === INGRESS_UNIT && one.machine === machine);
      // A caller that is limited to a project sees the proxies, but not the states of their unit.
      return error === undefined && (isLimited || state?.active === "active");
    });
    const waits = able > 0 && (pending.length > 0 || running.length < able);
    if (waits && poller !== undefined && performance.now() < deadline) continue;
    const problems = own.flatMap(({ host, certificate: { state = "valid", error } = {} }) =>
      state === "valid" ? [] : `the certificate of ${host} is ${state}${error ? `: ${error}` : ""}`,
    );
    if (running.length === 0) problems.push("no machine runs Caddy, so nothing serves the ingress");
    for (const problem of new Set(problems)) {
      warn(`warning: ${printable(problem)}; see flotilla ingress ls`);
    }
    return;
  }
}
