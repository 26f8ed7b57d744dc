import { parseUnitName } from "@flotilla/units";
import type { DeployChange } from "../../api/unit-changes.js";
import { checkUnit } from "../../api/unit-routes.js";
import { parseUnit } from "../../state/units/unit-models.js";
import { fenceFor, type NamedFile, resolveUnit } from "../../state/units/unit-resolver.js";
import { type Contributed, ExtensionPoint } from "../contributions.js";
import type { Feature, FeatureContext, FeatureDefinition } from "../feature.js";
import { AutoscaleController } from "./controller/autoscale-controller.js";
import { scalingEvents } from "./events.js";
import { checkPolicy, Policies } from "./policy.js";
import { AUTOSCALING_KINDS } from "./records.js";
import { autoscalerRoutes } from "./routes/autoscaler-routes.js";
import { scaleRoutes } from "./routes/scale-routes.js";
import { usageRoute } from "./routes/usage-route.js";
import { Scaler } from "./scaler.js";

/** The scale route and service autoscaling. Nothing is sampled until a template has a policy. */
export const scalingFeature: FeatureDefinition = {
  name: "scaling",
  kinds: AUTOSCALING_KINDS,
  open: openScaling,
};

/** Deploys a new count if the template is a project's service. */
export const PROJECT_SCALING: ExtensionPoint<DeployChange> = new ExtensionPoint();

/** Returns the most instances that a policy set through the API allows a template, or 0. */
export function autoscaleMax({ records }: FeatureContext["view"], template: string): number {
  return records.autoscaler.get(template)?.value.policy?.max ?? 0;
}

async function openScaling(
  context: FeatureContext,
  _needs: unknown,
  contributed: Contributed,
): Promise<Feature> {
  const { store, keys, view, models, peers, machineId } = context;
  const policies = new Policies(view, models);
  return {
    events: scalingEvents,
    async resolver({ name, model, content }) {
      const { autoscale } = model.flotilla;
      if (autoscale !== undefined) checkPolicy(name, autoscale, parseUnit(name, content));
      return {};
    },
    start({ router, engine, units, resolvers }) {
      const admit = (name: string, content: string): Promise<string> => {
        checkUnit(parseUnitName(name), content);
        return resolveUnit(resolvers, name, content);
      };
      const fence = (template: NamedFile) => fenceFor(resolvers, [template])();
      const scaler = new Scaler({ store, keys, view, admit, fence, resolvers });
      const controller = new AutoscaleController({
        store,
        keys,
        view,
        models,
        policies,
        scaler,
        usage: usageRoute(router, { peers, machineId, supervisor: units.supervisor }),
        log: context.log.child({ part: "autoscale" }),
        now: () => performance.now(),
      });
      const [deployChange] = contributed.to(PROJECT_SCALING);
      scaleRoutes(router, { view, policies, scaler }, deployChange);
      autoscalerRoutes(router, {
        view,
        peers,
        machineId,
        policies,
        scaler,
        statuses: () => controller.statuses(),
      });
      engine?.addController("autoscaling", controller);
    },
  };
}
