import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { type Ingress, ingressFeature } from "../ingress/index.js";
import { type Network, networkFeature } from "../network/index.js";
import { ownProxyOrigin } from "./address.js";
import { exposureRoutes } from "./exposure-routes.js";
import { loginRoutes } from "./login-routes.js";
import { ProxyListener } from "./own-proxy/listener.js";
import { reservedHostResolver } from "./own-proxy/reserved-host.js";
import { DASHBOARD_KINDS } from "./records.js";

interface Needs {
  readonly ingress: Ingress;
  readonly network: Network;
}

/** The ways into the dashboard from other devices: a host name through ingress or the user's own proxy, and login links. */
export const dashboardFeature: FeatureDefinition<Feature, Needs> = {
  name: "dashboard",
  kinds: DASHBOARD_KINDS,
  needs: { ingress: ingressFeature, network: networkFeature },
  open: openDashboard,
};

async function openDashboard(
  context: FeatureContext,
  { ingress, network }: Needs,
): Promise<Feature> {
  const listener = network.machine && new ProxyListener(context, network.machine);
  return {
    resolver: reservedHostResolver(context.view),
    start({ router, api, resolvers }) {
      exposureRoutes(router, { ...context, ingress, listener, resolvers, scheme: api.scheme });
      loginRoutes(router, context);
      api.usePublicOrigin(() => ownProxyOrigin(context.view));
      listener?.start(api);
    },
    async close() {
      await listener?.close();
    },
  };
}
