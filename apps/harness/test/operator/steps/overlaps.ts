// Commands that begin while a deployment runs.
import { isActiveDeployment } from "@flotilla/client/internal";
import { waitFor } from "@flotilla/test-support";
import type { Dice } from "../../../src/process/dice.js";
import { type Site, WAIT } from "../site.js";
import { deploy, ensureUp } from "./projects.js";

/** Both commands must succeed. Of two deployments of one project, the later one is what runs. */
export async function overlap(site: Site, dice: Dice): Promise<void> {
  const [project, other] = dice.shuffle(site.projects);
  const rivals = [
    () => deploy(site, project),
    () => deploy(site, other),
    () => site.ok("flotilla image prune"),
  ];
  await ensureUp(site, project);
  await site.rebuild();
  let hasEnded = false;
  const first = deploy(site, project).finally(() => {
    hasEnded = true;
  });
  const isUnderWay = async () =>
    hasEnded || (await site.api.deployments.list(project.name)).some(isActiveDeployment);
  const second = waitFor("the deployment", isUnderWay, WAIT).then(dice.pick(rivals));
  await Promise.all([first, second]);
  // The model noted the previous revision before the first deployment had ended.
  project.previous = undefined;
}
