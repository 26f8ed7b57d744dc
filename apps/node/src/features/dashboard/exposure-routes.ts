import type { PutDashboard, PutDashboardResult } from "@flotilla/client";
import { hasCapability } from "@flotilla/internal";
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
import type { FeatureContext } from "../feature.js";
import { dashboardUnit } from "../ingress/index.js";
import { dashboardInfo } from "./address.js";
import { putExposure, removeExposure } from "./exposure-writes.js";

/** The parts of the daemon that {@link exposureRoutes} uses. */
export interface ExposureOptions
  extends Pick<FeatureContext, "store" | "keys" | "view" | "machineId"> {
  readonly resolvers: readonly UnitResolver[];
  /** The protocol of this machine's API. */
  readonly scheme: "http" | "https";
}

const ExposureSchema = v.strictObject({
  host: v.pipe(
    v.string(),
    v.maxLength(253),
    v.regex(
      /^[a-z\d-]+(\.[a-z\d-]+)*$/i,
      "must be one host name without a scheme, port or path, such as flotilla.example.com",
    ),
    v.toLowerCase(),
  ),
  tls: v.exactOptional(v.picklist(["auto", "acme", "internal"])),
});

/** Registers the routes that show, set and remove the dashboard's host name. */
export function exposureRoutes(router: Router, options: ExposureOptions): void {
  const { view, machineId } = options;
  router
    .on(
      "GET /flotilla/v1/dashboard",
      ({ response }) => sendJson(response, 200, dashboardInfo(view, machineId)),
      { manager: true },
    )
    .on("PUT /flotilla/v1/dashboard", async ({ request, response }) => {
      const exposure = checked(ExposureSchema, await readJson(request));
      sendJson(response, 200, await expose(exposure, options));
    })
    .on("DELETE /flotilla/v1/dashboard", async ({ response }) => {
      await removeExposure(options);
      response.writeHead(204).end();
    });
}

/** The same checks and fences guard the route as any other unit's. */
async function expose(
  { host, tls = "auto" }: PutDashboard,
  options: ExposureOptions,
): Promise<PutDashboardResult> {
  const { view, resolvers, scheme } = options;
  const content = dashboardUnit({ host, tls, scheme });
  const { warnings } = checkFile(parseUnitName(DASHBOARD_UNIT), content);
  warnings.push(...checkProxies(view));

  const pinned = await resolveUnit(resolvers, DASHBOARD_UNIT, content, (line) => {
    warnings.push(line);
  });
  const fencing = fenceFor(resolvers, [{ name: DASHBOARD_UNIT, content: pinned }]);
  const replaced = await putExposure({ host, content: pinned, fencing }, options);
  if (replaced !== undefined) {
    warnings.push(
      `Removed ${replaced}, and revoked all login links and logins. ` +
        "Also revoke each token that was entered on its login page; see flotilla token list.",
    );
  }
  return { host, warnings };
}

/** Throws if no machine can run Caddy. Returns a warning for each one that cannot serve the dashboard. */
function checkProxies(view: ClusterView): string[] {
  const proxies = upMachinesWith(view, "ingress");
  if (proxies.length === 0) {
    throw new NodeError("bad-request", "cannot expose the dashboard: no machine can run Caddy", {
      hint: "install Caddy, then restart flotillad as root without --ingress=false",
    });
  }
  return proxies
    .filter((machine) => !hasCapability(machine, "dashboard-access"))
    .map(
      ({ name }) => `${name} runs an older release, and does not serve the dashboard's host name`,
    );
}
