import { DASHBOARD_UNIT } from "../../state/units/reserved-units.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { ingressFeature } from "../ingress/index.js";
import { exposureRoutes } from "./exposure-routes.js";
import { loginRoutes } from "./login-routes.js";

/** The ways into the dashboard from other devices: a host name through ingress, and login links. */
export const dashboardFeature: FeatureDefinition = {
  name: "dashboard",
  needs: { ingress: ingressFeature },
  capabilityUsers: {
    "dashboard-access": ({ units }) =>
      units.has(DASHBOARD_UNIT) ? ["the dashboard's host name"] : [],
  },
  open: openDashboard,
};

async function openDashboard(context: FeatureContext): Promise<Feature> {
  return {
    capabilities: ["dashboard-access"],
    start({ router, api, resolvers }) {
      exposureRoutes(router, { ...context, resolvers, scheme: api.scheme });
      loginRoutes(router, context);
    },
  };
}
