import type { Client, ContainerProgress } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { ConvertedService } from "@flotilla/compose/convert";
import {
  changesServices,
  closedByUsers,
  type IngressState,
  isWorthWaiting,
  judgeIngress,
  ownRoutes,
  type ProjectPlan,
  readIngressState,
  undoneRoutes,
} from "@flotilla/deploy/internal";
import type { Context } from "../../../command-context.js";
import { printable } from "../../../output/printable.js";
import { ClusterPoller } from "../../../projects/cluster-poller.js";
import { shownName } from "../../../projects/deployed.js";
import { publishedPorts } from "../../../projects/endpoints.js";
import { failIfUndone } from "../../../projects/undone.js";
import { ingressUrls } from "../unit-details.js";

/** The cluster's state, as far as it decides where a project can be reached. */
export interface Endpoints extends IngressState {
  readonly portsOf: Awaited<ReturnType<typeof publishedPorts>>;
}

/** Reads everything that the summary needs, in one round trip. */
export async function readEndpoints(
  api: Client,
  services: readonly ConvertedService[],
): Promise<Endpoints> {
  const [portsOf, state] = await Promise.all([
    publishedPorts(api),
    readIngressState(api, services),
  ]);
  return { portsOf, ...state };
}

/** Prints the result of an `up`, with the project's addresses. Throws if nothing can serve its routes. */
export async function printSummary(
  context: Context,
  plan: ProjectPlan,
  services: readonly ConvertedService[],
  known: {
    readonly isLimited: boolean;
    readonly endpoints?: Promise<Endpoints>;
    /** The containers at the end of the deployment. One that only had to start may have failed. */
    readonly containers?: readonly ContainerProgress[];
    /** If false, the containers only had to start, and ingress is not awaited either. */
    readonly wait?: boolean | undefined;
  },
): Promise<void> {
  const { api, output, note, warn } = context;
  const isChanged = changesServices(plan);
  const waits = known.wait !== false;
  const began = performance.now();
  let endpoints = await (known.endpoints ?? readEndpoints(api, services));
  using poller = new ClusterPoller(api);
  let ingress = judgeIngress(endpoints, services, known.isLimited);
  while (waits && isChanged && isWorthWaiting(ingress, performance.now() - began)) {
    const { states } = await poller.next();
    endpoints = { ...endpoints, states, ingress: await api.ingress.info() };
    ingress = judgeIngress(endpoints, services, known.isLimited);
  }
  const routes = ownRoutes(endpoints.ingress, services);
  // These are no errors: a certificate may need DNS records that are not set yet.
  const unserved = routes.flatMap((route) =>
    route.closed && closedByUsers(route).length === 0
      ? `${route.host}${route.path} refuses all requests: ${route.closed}`
      : [],
  );
  const isTooEarly = !waits && isChanged && ingress.isPending;
  const problems = isTooEarly || ingress.isBlocked ? [] : ingress.problems;
  for (const problem of new Set([...problems, ...unserved])) {
    warn(harmless(`warning: ${printable(problem)}; see flotilla ingress ls`));
  }
  const undone = undoneRoutes(plan.project, routes, ingress);
  // The summary would list a closed route's address as if it worked.
  const isClosed = undone.some(({ code }) => code === "route-closed");
  if (isClosed) failIfUndone(context, undone);
  const untrusted = routes.filter(({ certificate }) => certificate?.needsAcme);
  if (untrusted.length > 0) {
    const hosts = printable([...new Set(untrusted.map(({ host }) => host))].join(", "));
    warn(
      harmless(
        `warning: browsers do not trust the certificate of ${hosts}, which is from the ingress CA`,
      ),
    );
    note(
      "  hint: to get one from Let's Encrypt, run: flotilla ingress acme --directory letsencrypt",
    );
  }
  const { states, portsOf } = endpoints;
  const lines = services.flatMap(({ service, unit, content }) => {
    const attached = plan.services.find((one) => one.service === service)?.instances ?? [];
    const own = states.filter(({ name }) => attached.includes(name));
    const ports = own.flatMap(({ name, machine }) => portsOf(name, machine));
    const urls = ingressUrls(unit, content).map((url) =>
      ingress.isBlocked ? `${url} (not served)` : url,
    );
    const all = [...urls, ...ports];
    return all.length === 0 ? [] : `  ${service}: ${all.join(", ")}\n`;
  });
  if (plan.copy && lines.length === 0) {
    const command = `flotilla compose -p ${plan.project} port-forward SERVICE LOCAL:CONTAINER`;
    lines.push(`  It has no host name or port. To reach it: ${command}\n`);
  }
  const failed = (known.containers ?? []).flatMap((container) =>
    container.status === "failed" ? printable(shownName(container)) : [],
  );
  const reached = waits ? "up" : "started";
  const result =
    failed.length > 0
      ? `Project ${plan.project} was started, but ${[...new Set(failed)].join(", ")} failed.\n`
      : `Project ${plan.project} is ${isChanged ? reached : "up to date"}.\n`;
  await output.show(plan, () => result + lines.join(""));
  if (!isClosed) failIfUndone(context, undone);
}
