import { DASHBOARD_PORT } from "@flotilla/network/internal";
import type { FeatureContext } from "../feature.js";
import { dashboardHost } from "./address.js";
import type { ProxyListener } from "./own-proxy/listener.js";
import { EXTERNAL, proxyUnits } from "./own-proxy/units.js";
import { ownProxyOf } from "./records.js";

interface Source extends Pick<FeatureContext, "view" | "models" | "machineId"> {
  readonly listener: Pick<ProxyListener, "hasFailed"> | undefined;
}

/** Returns the reason why the dashboard's host name is not served. Limited callers see it, so it names no project. */
export function servingProblem(source: Source): string | undefined {
  const own = ownProxyOf(source.view);
  if (own !== undefined) return ownProxyProblem(source, own.via);

  const host = dashboardHost(source.view);
  if (host === undefined) return undefined;
  const certificate = source.view.records.ingressCertificate.get(host)?.value.issued;
  return ingressProblem(source) ?? (certificate ? undefined : "it has no certificate yet");
}

function ownProxyProblem(source: Source, via: string): string | undefined {
  if (via === EXTERNAL) return undefined;
  const machines = proxyUnits(source, via)
    .flatMap((unit) => [...(source.view.states.get(unit) ?? [])])
    .filter(([, { value }]) => value.active === "active")
    .map(([machine]) => machine);
  if (machines.length === 0) return "its proxy is not running";

  // Only this machine's listener is known here. `doctor` reports those of the others.
  const lacksListener = source.listener?.hasFailed && machines.includes(source.machineId);
  return lacksListener
    ? `flotillad cannot listen on port ${DASHBOARD_PORT} for its proxy`
    : undefined;
}

function ingressProblem({ view }: Source): string | undefined {
  const proxies = [...view.records.ingressProxy.values()].map(({ value }) => value);
  // A proxy that lacks one key serves the other host names.
  const failures = proxies.flatMap(({ problem }) =>
    problem === undefined || problem.code === "ingress-key-missing" ? [] : problem,
  );
  if (failures.length < proxies.length) return undefined;

  const [first] = failures;
  if (first === undefined) return "no machine runs Caddy";
  // Caddy's other errors can quote any host name.
  return first.code === "ingress-port-taken" ? first.message : "ingress cannot configure Caddy";
}
