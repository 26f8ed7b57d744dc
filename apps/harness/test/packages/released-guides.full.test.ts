// The programs in the docs of 0.7.0 compile and run against this checkout's tarballs.
// orchestrator.full.test.ts has that release's examples/orchestrator, and deploy.full.test.ts deploys with its program.
import { cp, mkdir, readFile, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { freePorts } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { ExampleProject } from "../../../../scripts/package/example-project.mjs";
import { CHECKS } from "../../../../scripts/package/examples.mjs";
import { hasHistory } from "../../../../scripts/releases.mjs";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { busyboxContext, canRunImages } from "../images/support.js";
import { has } from "../support.js";
import { serveBusybox } from "./busybox-registry.js";
import { PackedProject } from "./packed-project.js";
import { publishedPackages } from "./published-packages.js";
import { completed } from "./released-excerpts.js";
import { releasedFile, releasedPrograms } from "./released-programs.js";

/** How to run a program. By default it gets no arguments, and must exit with 0. */
interface Run {
  /** False if this machine lacks a program or a privilege. */
  readonly isPossible?: boolean;
  /** Creates the program's files and servers, and returns its arguments. */
  prepare?(project: ExampleProject): Promise<unknown[]>;
  readonly prints?: RegExp;
  /** The program does not exit, so it is stopped once it has printed. */
  readonly isEndless?: boolean;
  readonly isVitest?: boolean;
}

const hasEtcd = has("/usr/bin/etcd");
/** The examples that the scenarios of `npm run package:check` run, by library. */
const SCENARIOS = [
  { library: "client", examples: ["deploy"], isPossible: true },
  { library: "compose", examples: ["convert"], isPossible: true },
  { library: "container", examples: ["run"], isPossible: canRunImages },
  { library: "discovery", examples: ["call-by-name"], isPossible: hasEtcd },
  { library: "kv-client", examples: ["election", "lock", "register"], isPossible: hasEtcd },
  { library: "raft", examples: ["three-processes"], isPossible: true },
];
/** This one is only compiled, because it would install a unit in the machine's own systemd. */
const NEEDS_SYSTEMD = "packages/supervisor/docs/api.md#1";

const RUNS: Record<string, Run> = {
  "packages/cloud/README.md#1": { prints: /^\[ 'wrote \/etc\/motd' \]\n\[\]/ },
  "packages/compose/README.md#1": { prints: /^nginx:1.27\n5\n/ },
  "packages/container/docs/image-containers.md#1": {
    isPossible: canRunImages,
    async prepare(project) {
      await cp("/bin/busybox", join(project.directory, "layers/base/bin/busybox"));
      const script = "#!/bin/busybox sh\nexec /bin/busybox sleep 600\n";
      await project.write("layers/nginx/bin/nginx", script, 0o755);
      return [];
    },
  },
  "packages/discovery/README.md#1": { prints: /n1 at 127.0.0.1:8080.*port: 8080/s },
  "packages/discovery/README.md#3": { isEndless: true, prints: /^connected/ },
  "packages/discovery/README.md#4": { isEndless: true, prints: /shop2/ },
  "packages/discovery/docs/reference.md#1": {
    prepare: () => freePorts(1),
    isEndless: true,
    prints: /id: 'n1'/,
  },
  "packages/image/docs/dockerfile.md#1": {
    isPossible: canRunImages,
    async prepare({ directory }) {
      await cp(busyboxContext(directory), join(directory, "web"), { recursive: true });
      return [];
    },
  },
  "packages/image/docs/registries.md#1": {
    isPossible: canRunImages,
    prepare: async () => [dirname(await serveBusybox("web"))],
  },
  "packages/image/examples/add-folder.ts": {
    isPossible: canRunImages,
    async prepare(project) {
      const base = await serveBusybox();
      await project.write("site/index.html", "ahoy");
      return [base, "site", `${dirname(base)}/web:1`];
    },
    prints: /^sha256:/,
  },
  "packages/kv-client/README.md#1": { prints: /^ahoy\nusers\/7 \{ name: 'Ada' \}/ },
  "packages/kv-client/README.md#5": { isEndless: true, prints: /7 \{ name: 'Ada' \}/ },
  "packages/kv/README.md#2": { prepare: () => freePorts(6), isEndless: true, prints: /^ready/m },
  "packages/kv/docs/api.md#1": { isEndless: true, prints: /type: 'put'/ },
  "packages/kv/docs/api.md#2": { prints: /^true/m },
  "packages/kv/docs/embedding.md#1": { isVitest: true },
  "packages/kv/docs/embedding.md#2": { isVitest: true },
  "packages/kv/examples/embed.ts": { prints: /^\[ 'ahoy' \]/ },
  "packages/raft/README.md#1": { prints: /^40\n42\n42\n$/ },
  "packages/raft/docs/contract.md#1": { isEndless: true, prints: /^applied 2/ },
  "packages/raft/docs/groups.md#1": { prints: /^a,b/ },
  "packages/raft/examples/raw-node.ts": { prints: /^\[ 42, 42, 42 \]/ },
  "packages/scheduler/README.md#2": { prints: /^\{ cpu: 500 \}/ },
  "packages/supervisor/examples/two-services.ts": { prints: /^done$.*^stdout: serving$/ms },
};

const programs = hasHistory ? releasedPrograms() : new Map<string, string>();
const exampleOf = (library: string, name: string) => `packages/${library}/examples/${name}.ts`;
const inScenarios = SCENARIOS.flatMap(({ library, examples }) =>
  examples.map((name) => exampleOf(library, name)),
);
const others = [...programs.keys()].filter(
  (name) => name !== NEEDS_SYSTEMD && !inScenarios.includes(name),
);

let packed: PackedProject;
const folderOf = (name: string): string => join(packed.directory, name.replace(/\W/g, "-"));

/** A folder of the packed project. Its examples are those of the release. */
class ReleasedProject extends ExampleProject {
  constructor(name: string) {
    super(name, folderOf(name));
    onTestFinished(() => this.close());
  }

  async example(name: string): Promise<string> {
    const compiled = join(folderOf(exampleOf(this.name, name)), "main.mjs");
    return await this.write(`${name}.mjs`, await readFile(compiled));
  }
}

describe.runIf(hasHistory)("the programs of the last release", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    packed = await PackedProject.create(publishedPackages().map(({ name }) => basename(name)));
    await packed.link("@grpc/grpc-js", "pino", "vitest");
    for (const [name, source] of programs) {
      await mkdir(folderOf(name));
      await writeFile(join(folderOf(name), "main.mts"), completed(name, source));
    }
    const settings = releasedFile("examples/orchestrator/tsconfig.json");
    await writeFile(join(packed.directory, "tsconfig.json"), settings);
    await packed.compile();
  }, 600_000);
  afterAll(() => packed?.remove());

  it("are all found", () => {
    expect(programs.size).toBe(58);
    expect(Object.keys(RUNS).filter((name) => !others.includes(name))).toEqual([]);
  });

  it.for(SCENARIOS)("runs the examples of $library", async ({ library, isPossible }, { skip }) => {
    skip(!isPossible, "needs root, etcd, crun and busybox-static");
    await mkdir(folderOf(library));
    await CHECKS[library](new ReleasedProject(library));
  });

  it.for(others)("runs %s", async (name, { skip }) => {
    const { isPossible = true, prepare, prints = /^/, isEndless, isVitest } = RUNS[name] ?? {};
    skip(!isPossible, "needs root, crun, busybox-static and docker-registry");
    const project = new ReleasedProject(name);
    const args = (await prepare?.(project)) ?? [];
    const command = [process.execPath, "main.mjs", ...args.map(String)];
    if (isEndless) {
      const program = project.start(command);
      await program.printed(prints).catch(() => expect(program.output).toMatch(prints));
    } else if (isVitest) {
      const test = { include: ["main.mjs"], testTimeout: 60_000, hookTimeout: 60_000 };
      await project.write("vitest.config.mjs", `export default ${JSON.stringify({ test })};`);
      await project.succeed([
        process.execPath,
        join(REPOSITORY, "node_modules/vitest/vitest.mjs"),
        "run",
      ]);
    } else {
      expect(await project.succeed(command)).toMatch(prints);
    }
  });
});
