import {
  type Client,
  type ContainerProgress,
  INGRESS_UNIT,
  type IngressInfo,
  type MachineInfo,
  type UnitStateInfo,
} from "@flotilla/client";
import { consequence, harmless } from "@flotilla/client/internal";
import type { ConvertedService } from "@flotilla/compose/convert";
import type { ProjectPlan } from "@flotilla/deploy/internal";
import { hasCapability } from "@flotilla/internal";
import type { Context } from "../../../command-context.js";
import { printable } from "../../../output/printable.js";
import { ClusterPoller } from "../../../projects/cluster-poller.js";
import { shownName } from "../../../projects/deployed.js";
import { publishedPorts } from "../../../projects/endpoints.js";
import { failIfUndone } from "../../../projects/undone.js";
import { ingressUrls } from "../unit-details.js";
import { closedByUsers } from "./closed-routes.js";

/** The cluster's state, as far as it decides where a project can be reached. */
export interface Endpoints {
  readonly portsOf: Awaited<ReturnType<typeof publishedPorts>>;
  readonly states: readonly UnitStateInfo[];
  /** Read only if a service has a route. */
  readonly machines: readonly MachineInfo[];
  readonly ingress: IngressInfo | undefined;
}

/** How long to wait for the proxies and first certificates, in milliseconds. */
const INGRESS_MS = 60_000;
/** How long a proxy may still report a port as taken after it was freed, in milliseconds. */
const PORT_RETRY_MS = 4_000;
const OUTDATED = "its proxy does not serve the current routes";

/** How far the proxies are with a project's routes. */
interface IngressVerdict {
  readonly isPending: boolean;
  /** No machine can run ingress, or something else has one of its ports on each that can. */
  readonly isBlocked: boolean;
  /** It is blocked by a port, which this deployment may just have freed. */
  readonly isPortTaken: boolean;
  readonly problems: string[];
}

/** Reads everything that the summary needs, in one round trip. */
export async function readEndpoints(
  api: Client,
  services: readonly ConvertedService[],
): Promise<Endpoints> {
  const isServed = services.some(({ unit, content }) => ingressUrls(unit, content).length > 0);
  const [portsOf, states, machines, ingress] = await Promise.all([
    publishedPorts(api),
    api.states(),
    isServed ? api.machines() : [],
    isServed ? api.ingress.info() : undefined,
  ]);
  return { portsOf, states, machines, ingress };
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
  const isChanged =
    plan.services.some(({ action }) => action !== "none") ||
    plan.orphans.some(({ remove }) => remove);
  const waits = known.wait !== false;
  const began = performance.now();
  const isWorthWaiting = ({ isPending, isPortTaken }: IngressVerdict): boolean => {
    const waitedMs = performance.now() - began;
    return (isPending && waitedMs < INGRESS_MS) || (isPortTaken && waitedMs < PORT_RETRY_MS);
  };
  let endpoints = await (known.endpoints ?? readEndpoints(api, services));
  using poller = new ClusterPoller(api);
  let ingress = judgeIngress(endpoints, services, known.isLimited);
  while (waits && isChanged && isWorthWaiting(ingress)) {
    const { states } = await poller.next();
    endpoints = { ...endpoints, states, ingress: await api.ingress.info() };
    ingress = judgeIngress(endpoints, services, known.isLimited);
  }
  // These are no errors: a certificate may need DNS records that are not set yet.
  const unserved = ownRoutes(endpoints.ingress, services).flatMap((route) =>
    route.closed && closedByUsers(route).length === 0
      ? `${route.host}${route.path} refuses all requests: ${route.closed}`
      : [],
  );
  const isTooEarly = !waits && isChanged && ingress.isPending;
  const problems = isTooEarly || ingress.isBlocked ? [] : ingress.problems;
  for (const problem of new Set([...problems, ...unserved])) {
    warn(harmless(`warning: ${printable(problem)}; see flotilla ingress ls`));
  }
  failIfUndone(context, ownRoutes(endpoints.ingress, services).flatMap(closedByUsers));
  const untrusted = ownRoutes(endpoints.ingress, services).filter(
    ({ certificate }) => certificate?.needsAcme,
  );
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
  if (!ingress.isBlocked) return;

  const message = `nothing serves the routes of ${plan.project}: ${printable(ingress.problems.join("; "))}`;
  const hint = "flotilla doctor names the fix";
  failIfUndone(context, [consequence("unserved-route", plan.project, message, hint)]);
}

function ownRoutes(
  ingress: IngressInfo | undefined,
  services: readonly ConvertedService[],
): IngressInfo["routes"] {
  const { routes = [] } = ingress ?? {};
  return routes.filter(({ owners }) => services.some(({ unit }) => owners.includes(unit)));
}

function judgeIngress(
  { ingress, machines, states }: Endpoints,
  services: readonly ConvertedService[],
  isLimited: boolean,
): IngressVerdict {
  if (ingress === undefined)
    return { isPending: false, isBlocked: false, isPortTaken: false, problems: [] };
  const { proxies } = ingress;
  const able = machines.filter((machine) => hasCapability(machine, "ingress")).length;
  const own = ownRoutes(ingress, services);
  const broken = proxies.filter(({ error, errorCode }) => (error ?? errorCode) !== undefined);
  const running = proxies.filter((proxy) => {
    const state = states.find((one) => one.name === INGRESS_UNIT && one.machine === proxy.machine);
    // A caller that is limited to a project sees the proxies, but not the states of their unit.
    return !broken.includes(proxy) && (isLimited || state?.active === "active");
  });
  const loading = running.filter((proxy) => proxy.loading);
  const problems = [
    ...[...broken, ...loading].map(({ machine, error = OUTDATED }) => {
      return `${machines.find(({ id }) => id === machine)?.name ?? machine}: ${error}`;
    }),
    ...own.flatMap(({ host, certificate: { state = "valid", error } = {} }) =>
      state === "valid" ? [] : `the certificate of ${host} is ${state}${error ? `: ${error}` : ""}`,
    ),
  ];
  if (running.length + broken.length === 0) {
    problems.push("no machine runs Caddy");
  }
  // Waiting does not free a port that another program has.
  const blocked = broken.filter(({ errorCode }) => errorCode === "ingress-port-taken").length;
  const hopeful = able - blocked;
  const lacksCertificate = own.some(({ certificate }) => certificate?.state === "pending");
  const lacksUsers = own.some(({ users, closed }) => users?.checked === false && !closed);
  const serving = running.length - loading.length;
  const isPending = hopeful > 0 && (lacksCertificate || lacksUsers || serving < hopeful);
  const isBlocked = hopeful <= 0 && serving === 0;
  return { isPending, isBlocked, isPortTaken: isBlocked && blocked > 0, problems };
}
