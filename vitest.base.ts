import { mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { parseArgs } from "node:util";
import { defaultExclude, defineConfig, type ViteUserConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { root } from "./scripts/run.mjs";
import { SUFFIXES, tiersToRun } from "./scripts/test/tiers.mjs";

export type TestOptions = NonNullable<ViteUserConfig["test"]>;

// Tests contact no outside server, and loading extra certificates triples the start time of each Node process.
Reflect.deleteProperty(process.env, "NODE_EXTRA_CA_CERTS");
// The programs under test must not find the developer's own cluster, cloud or proxy.
const SETTINGS =
  /^((FLOTILLA|FLEET|FLEETCTL|ETCD|ETCDCTL|COMPOSE|OS|RESTIC|AWS)_|DOCKER_(?!ROOT$))|_PROXY$/i;
for (const name of Object.keys(process.env)) {
  if (SETTINGS.test(name)) Reflect.deleteProperty(process.env, name);
}

// Keeps the caches of the programs under test out of the user's home.
const CACHES = join(root, "node_modules/.cache/tests");
mkdirSync(CACHES, { recursive: true });
Object.assign(process.env, { XDG_CACHE_HOME: CACHES });

/** Each workspace has its own, because vitest may empty it at its start, while turbo runs others. */
const MODULE_CACHE = join(root, "node_modules/.cache/vitest", basename(process.cwd()));

/** Returns patterns for the files of the tiers that `--mode` and the named files select, and for the others. */
function patternsOfTiers(): { include: string[]; exclude: string[] } {
  const options = { mode: { type: "string" } } as const;
  const { values, positionals } = parseArgs({ options, strict: false });
  const tiers = tiersToRun(values.mode, positionals);
  const others = Object.keys(SUFFIXES).filter((tier) => !tiers.includes(tier));
  return {
    include: tiers.map((tier) => `{src,test}/**/*${SUFFIXES[tier] ?? ".test.ts"}`),
    exclude: [...defaultExclude, ...others.map((tier) => `**/*${SUFFIXES[tier]}`)],
  };
}

/** Returns the configuration of one package's tests. Siblings resolve to their sources. */
export function tests(overrides: TestOptions = {}): ViteUserConfig {
  return defineConfig({
    resolve: { conditions: ["@flotilla/source"] },
    ssr: { resolve: { conditions: ["@flotilla/source", "module", "node", "import", "default"] } },
    test: {
      ...patternsOfTiers(),
      setupFiles: [join(root, "scripts/test/setup.mjs")],
      // turbo sets this variable for its tasks. `npm test` makes its summary from their reports.
      ...("TURBO_HASH" in process.env && {
        reporters: ["minimal", join(root, "scripts/test/reporter.mjs")],
      }),
      // Transforming the sources takes longer than most files' tests, so the results are kept between runs.
      fsModuleCache: true,
      fsModuleCachePath: MODULE_CACHE,
      // They end what hangs: on a busy machine it must not be what is slow. So no test has a shorter one.
      testTimeout: 120_000,
      hookTimeout: 120_000,
      // One second by default, in which a busy machine may not get to it.
      expect: { poll: { timeout: 30_000 } },
      maxWorkers: 2,
      // Most files take longer to import their package than to run, unless they share a process that has it.
      isolate: false,
      // What a test leaves that failed half way must not fail the next.
      restoreMocks: true,
      unstubEnvs: true,
      unstubGlobals: true,
      sequence: { sequencer: LongFilesFirst },
      ...overrides,
    },
  });
}

/** Returns the time limits of tests that start clusters. `PATIENCE` in the environment overrides the argument. */
export function clusterTests(defaultPatience = 1): TestOptions {
  const patience = Math.max(1, Number(process.env["PATIENCE"]) || defaultPatience);
  // The longest tests take 90 s, and some machines are three times as slow.
  const limit = 360_000 * patience;
  return { testTimeout: limit, hookTimeout: limit, env: { PATIENCE: String(patience) } };
}

/**
 * Parts of the paths of the files that start first, so that no worker is left alone with a long one at
 * the end. Vitest orders the other files by their last duration, or by size.
 */
const LONG_FILES = [
  "applications/",
  "compose/versus-docker/",
  "ssh-setup/",
  "migrate/",
  "simulation/seeds",
  "comparison/seeds",
  "planned/",
  "soak/",
  "failover/",
  "fleet/adoption",
  "openstack/",
  "pools/",
  "updates/",
  "compose/",
  "compatibility/",
  "engine.",
  "demo/",
  "docs/getting-started",
  "autoscaling/",
  "durability/",
  "operator/",
  "membership/namespaces",
  "checkpoints/",
  "standby/",
  "backups/restore",
]
  .map((path) => `/harness/test/${path}`)
  .concat("/conformance/systemd.", "/conformance/backend.");

/** Keeps each project's files together, because a worker is reused only within a project. */
class LongFilesFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const projects = this.ctx.projects;
    const rank = ({ moduleId }: TestSpecification): number => {
      const index = LONG_FILES.findIndex((part) => moduleId.includes(part));
      return index === -1 ? LONG_FILES.length : index;
    };
    return (await super.sort(files)).sort(
      (a, b) => projects.indexOf(a.project) - projects.indexOf(b.project) || rank(a) - rank(b),
    );
  }
}
