import { isDeepStrictEqual } from "node:util";
import type { PutDashboard, PutDashboardResult, Warning } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import { DASHBOARD_PORT } from "@flotilla/network/internal";
import { parseUnitName } from "@flotilla/units";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { type Router, readJson } from "../../api/router.js";
import { checkFile } from "../../api/unit-routes.js";
import { NodeError } from "../../errors.js";
import { upMachinesWith } from "../../state/capabilities/queries.js";
import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import { fenceFor, resolveUnit, type UnitResolver } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Fencing } from "../../state/writes/registry.js";
import type { FeatureContext } from "../feature.js";
import { dashboardUnit, type Ingress, type PortObstacle } from "../ingress/index.js";
import { dashboardInfo, dashboardRule } from "./address.js";
import { changedConcurrently, putOwnProxy, putRoute, removeExposure } from "./exposure-writes.js";
import type { ProxyListener } from "./own-proxy/listener.js";
import { hostFencing } from "./own-proxy/reserved-host.js";
import { EXTERNAL } from "./own-proxy/units.js";
import { findUpstream, type UpstreamOptions } from "./own-proxy/upstream.js";
import { servingProblem } from "./problem.js";
import { ownProxyOf } from "./records.js";

/** The parts of the daemon that {@link exposureRoutes} uses. */
export interface ExposureOptions extends Pick<FeatureContext, "store" | "keys">, UpstreamOptions {
  readonly ingress: Pick<Ingress, "findPortObstacle">;
  /** Absent if container networks are off. */
  readonly listener: Pick<ProxyListener, "isTaken" | "hasFailed"> | undefined;
  readonly resolvers: readonly UnitResolver[];
  /** The protocol of this machine's API. */
  readonly scheme: "http" | "https";
}

/** Extends a fence, so that the write fails if the settings that a request keeps have changed. */
type Guard = (fencing: Fencing) => Fencing;

const ExposureSchema = v.strictObject({
  host: v.pipe(
    v.string(),
    v.maxLength(253),
    v.regex(
      /^[a-z\d-]+(\.[a-z\d-]+)*(:[1-9]\d*)?$/i,
      "must be one host name without a scheme or path, such as flotilla.example.com",
    ),
    v.check((host) => URL.canParse(`https://${host}`), "must be a valid host name and port"),
    v.toLowerCase(),
  ),
  tls: v.exactOptional(v.picklist(["auto", "acme", "internal"])),
  via: v.exactOptional(
    v.pipe(
      v.string(),
      v.regex(
        /^[\w.@:-]{1,255}(\/[\w.@:-]{1,255})?$/,
        `must be PROJECT/SERVICE, a unit or ${EXTERNAL}`,
      ),
    ),
  ),
});

/** Registers the routes that show, set and remove the dashboard's host name. */
export function exposureRoutes(router: Router, options: ExposureOptions): void {
  const { view, machineId } = options;
  router
    .on(
      "GET /flotilla/v1/dashboard",
      ({ response }) => {
        const problem = servingProblem(options);
        sendJson(response, 200, { ...dashboardInfo(view, machineId), ...(problem && { problem }) });
      },
      { manager: true },
    )
    .on("PUT /flotilla/v1/dashboard", async ({ request, response }) => {
      const given = checked(ExposureSchema, await readJson(request));
      await view.refresh();
      const settings = withKeptSettings(given, view);
      const guarded: Guard = (fencing) => () => {
        if (isDeepStrictEqual(withKeptSettings(given, view), settings)) return fencing();
        throw changedConcurrently();
      };
      const { via, ...exposure } = settings;
      const result =
        via === undefined
          ? await exposeThroughIngress(exposure, guarded, options)
          : await exposeThroughProxy(exposure, via, guarded, options);
      sendJson(response, 200, result);
    })
    .on("DELETE /flotilla/v1/dashboard", async ({ response }) => {
      await removeExposure(options);
      response.writeHead(204).end();
    });
}

/** Adds the present proxy or source of the certificate to a request that names neither. */
function withKeptSettings(given: PutDashboard, view: ClusterView): PutDashboard {
  if (given.tls !== undefined || given.via !== undefined) return given;
  const via = ownProxyOf(view)?.via;
  if (via !== undefined) return { ...given, via };
  const tls = dashboardRule(view)?.tls;
  return { ...given, tls: tls === "acme" || tls === "internal" ? tls : "auto" };
}

/** The same checks and fences guard the route as any other unit's. */
async function exposeThroughIngress(
  { host, tls = "auto" }: PutDashboard,
  guarded: Guard,
  options: ExposureOptions,
): Promise<PutDashboardResult> {
  const { view, ingress, resolvers, scheme } = options;
  if (host.includes(":")) {
    throw new NodeError("bad-request", "host: must be one host name without a port", {
      hint: "flotillad's --ingress-https sets the port of ingress; only --via takes one here",
    });
  }
  const content = dashboardUnit({ host, tls, scheme });
  const { warnings } = checkFile(parseUnitName(DASHBOARD_UNIT), content);
  requireProxy(view);
  const obstacle = await ingress.findPortObstacle();
  if (obstacle !== undefined) throw portRefusal(obstacle, host);

  const pinned = await resolveUnit(resolvers, DASHBOARD_UNIT, content, (line) => {
    warnings.push(line);
  });
  const fencing = guarded(fenceFor(resolvers, [{ name: DASHBOARD_UNIT, content: pinned }]));
  const replaced = await putRoute({ host, content: pinned, fencing }, options);
  return { host, warnings: [...warnings, ...revocationWarnings(replaced)] };
}

async function exposeThroughProxy(
  exposure: PutDashboard,
  via: string,
  guarded: Guard,
  options: ExposureOptions,
): Promise<PutDashboardResult> {
  if (exposure.tls !== undefined) {
    throw new NodeError("bad-request", "tls cannot be combined with via", {
      hint: "leave out tls; your proxy supplies the certificate",
    });
  }
  // A browser leaves the port 443 out of its origin.
  const { host } = new URL(`https://${exposure.host}`);
  const { warnings, ...upstream } = findUpstream(via, options);
  if (await options.listener?.isTaken(upstream.upstream)) {
    const message = `cannot expose the dashboard via ${via}: another program listens on port ${DASHBOARD_PORT}`;
    throw new NodeError("bad-request", message, {
      hint: `find it with ss -ltnp 'sport = ${DASHBOARD_PORT}', and give it another port or address`,
    });
  }

  const fencing = guarded(hostFencing(options.resolvers, host));
  const replaced = await putOwnProxy({ host, via }, fencing, options);
  return { host, ...upstream, warnings: [...warnings, ...revocationWarnings(replaced)] };
}

function revocationWarnings(replacedHost: string | undefined): Warning[] {
  if (replacedHost === undefined) return [];
  return [requested(`Removed ${replacedHost}, and revoked all login links and logins.`)];
}

function portRefusal(obstacle: PortObstacle, host: string): NodeError {
  const command = `flotilla dashboard expose ${host} --via`;
  if ("problem" in obstacle) {
    const { message, hint } = obstacle.problem;
    return new NodeError("bad-request", `cannot expose the dashboard: ${message}`, {
      hint: `if your own proxy has that port, run ${command} ${EXTERNAL}; otherwise ${hint}`,
    });
  }
  const { address, description, via } = obstacle.owner;
  const cause = `ingress needs ${address}, which ${description} publishes`;
  return new NodeError("bad-request", `cannot expose the dashboard: ${cause}`, {
    hint: `if that is your proxy, run ${command} ${via}; otherwise give it another port`,
  });
}

/** Throws NodeError if no machine can run Caddy. */
function requireProxy(view: ClusterView): void {
  if (upMachinesWith(view, "ingress").length === 0) {
    throw new NodeError("bad-request", "cannot expose the dashboard: no machine can run Caddy", {
      hint: "install Caddy, then restart flotillad as root without --ingress=false; or name your own proxy with --via",
    });
  }
}
