import type { FeatureContext } from "../feature.js";
import { dashboardHost } from "./address.js";
import { EXTERNAL, proxyUnits } from "./own-proxy/units.js";
import { ownProxyOf } from "./records.js";

type Source = Pick<FeatureContext, "view" | "models">;

/** Returns the reason why the dashboard's host name is not served. Limited callers see it, so it names no project. */
export function servingProblem(source: Source): string | undefined {
  const own = ownProxyOf(source.view);
  if (own !== undefined) return isRunning(source, own.via) ? undefined : "its proxy is not running";

  const host = dashboardHost(source.view);
  if (host === undefined) return undefined;
  const certificate = source.view.records.ingressCertificate.get(host)?.value.issued;
  return ingressProblem(source) ?? (certificate ? undefined : "it has no certificate yet");
}

function isRunning(source: Source, via: string): boolean {
  if (via === EXTERNAL) return true;
  const states = proxyUnits(source, via).flatMap((unit) => [
    ...(source.view.states.get(unit)?.values() ?? []),
  ]);
  return states.some(({ value }) => value.active === "active");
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
