import { projectOfFile } from "../../state/units/project-of-file.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureDefinition } from "../feature.js";
import { projectsFeature, settingsOf } from "../projects/index.js";
import { ReplacementController } from "./controller.js";

/** The leader's part of a replacement: it starts the extra instance, and waits for the successor. */
export const replacementsFeature: FeatureDefinition = {
  name: "replacements",
  needs: { projects: projectsFeature },
  constraint: { startsFirst: declaresStartFirst },
  async open({ store, keys, view, models, log }) {
    return {
      start({ engine }) {
        const controller = new ReplacementController({
          store,
          keys,
          view,
          models,
          now: () => performance.now(),
          log: log.child({ part: "replacements" }),
        });
        engine?.addController("replacements", controller);
      },
    };
  },
};

/** Returns undefined unless the template is a Compose service with known settings. */
function declaresStartFirst(template: string, view: ClusterView): boolean | undefined {
  const file = view.units.get(template)?.value;
  const project = file && projectOfFile(template, file.content);
  const declaration = view.records.declaration.get(project ?? "")?.value;
  return declaration && settingsOf(declaration.applied).services[template]?.update?.surge;
}
