import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { deploymentsFeature } from "../deployments/index.js";
import type { Feature, FeatureDefinition } from "../feature.js";
import { PROJECT_LEFTOVERS, type Projects, projectsFeature } from "../projects/index.js";
import { type Secrets, secretsFeature } from "../secrets/index.js";
import { GitController } from "./controller.js";
import { gitFindings } from "./findings.js";
import { Follows } from "./follows.js";
import { GIT_KINDS } from "./records.js";
import { gitRoutes } from "./routes.js";
import { SystemCas } from "./system-cas.js";
import { Vault } from "./vault.js";

interface Needs extends Readonly<Record<string, Feature>> {
  readonly projects: Projects;
  readonly secrets: Secrets;
}

/** Projects that follow a branch of a Git repository. */
export const gitFeature: FeatureDefinition<Feature, Needs> = {
  name: "git",
  kinds: GIT_KINDS,
  capabilityUsers: {
    git: (view) => [...view.records.gitFollow.keys()].map((name) => `the repository of ${name}`),
  },
  needs: {
    deployments: deploymentsFeature,
    projects: projectsFeature,
    secrets: secretsFeature,
  },
  async open(context, { projects, secrets }) {
    const { view, models } = context;
    const { ownership, revisions, sources, writer } = projects;
    const vault = new Vault(context, secrets.sealer);
    const follows = new Follows(context, vault);
    let controller: GitController | undefined;
    return {
      capabilities: ["git"],
      checks: { cluster: () => gitFindings(view, Date.now()) },
      contributions: [PROJECT_LEFTOVERS.contribute({ remove: (name) => follows.remove(name) })],
      start({ router, engine, api }) {
        gitRoutes(router, { view, follows, vault, writer });
        if (engine === undefined) return;
        const workDirectory = emptiedOnce(join(context.directory.path, "git"));
        const own = { api, follows, vault, workDirectory, systemCas: new SystemCas() };
        const parts = { view, models, ownership, revisions, sources, secrets, ...own };
        controller = new GitController(parts, engine, context.log.child({ part: "git" }));
        engine.addController("git", controller);
      },
      close: async () => controller?.close(),
    };
  },
};

/** Returns a function that creates a private directory. It first deletes the sockets of an earlier daemon. */
function emptiedOnce(path: string): () => Promise<string> {
  let emptied: Promise<void> | undefined;
  return async () => {
    emptied ??= rm(path, { recursive: true, force: true });
    await emptied;
    await mkdir(path, { recursive: true, mode: 0o700 });
    return path;
  };
}
