import { projectOfFile } from "../../state/units/project-of-file.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { FeatureDefinition } from "../feature.js";
import { projectsFeature, settingsOf } from "../projects/index.js";

/** Tells the engine which Compose services get an extra instance while a replica is replaced. */
export const replacementsFeature: FeatureDefinition = {
  name: "replacements",
  needs: { projects: projectsFeature },
  constraint: { startsFirst: declaresStartFirst },
  open: async () => ({}),
};

/** Returns undefined unless the template is a Compose service with known settings. */
function declaresStartFirst(template: string, view: ClusterView): boolean | undefined {
  const file = view.units.get(template)?.value;
  const project = file && projectOfFile(template, file.content);
  const declaration = view.records.declaration.get(project ?? "")?.value;
  return declaration && settingsOf(declaration.applied).services[template]?.update?.surge;
}
