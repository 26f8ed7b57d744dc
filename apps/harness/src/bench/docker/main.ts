/**
 * `npm run bench:docker -w @flotilla/harness`, as root: the same work on Flotilla and on Docker with
 * Compose and Swarm. `ONLY=` matches scenarios, `SIDE=` matches sides, and `ROUNDS=` defaults to 3.
 * `RELEASE=` adds an earlier release as a third side: its commit, or the directory of a built checkout.
 * `PROFILE=` names a directory for Flotilla's logs and CPU profiles.
 */
import { chmodSync, copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { dockerUnavailable, TestNetwork } from "@flotilla/test-support";
import { removeCgroups } from "../../cluster/boot.js";
import { REPOSITORY } from "../../cluster/executables.js";
import { isWanted, ROUNDS } from "../table.js";
import { installLaptopTools, moveAway } from "./laptop.js";
import { Machine } from "./machine.js";
import { writeLargeContext } from "./projects.js";
import { prepareImages, startRegistry } from "./registry.js";
import { findRelease } from "./release.js";
import { formatReport } from "./report.js";
import { ROWS, type Row, shown } from "./rows.js";
import { GROUPS, SCENARIOS, type Scenario, type Trial } from "./scenarios.js";
import { DOCKER, flotilla, type Side } from "./sides.js";

const SIDE = new RegExp(process.env["SIDE"] ?? "", "i");
const RELEASE = process.env["RELEASE"];

let isInterrupted = false;
/** Ends a trial early, so that its machines and files are removed. */
const interrupted = new Promise<void>((resolve) => {
  for (const signal of ["SIGINT", "SIGTERM"]) {
    process.once(signal, () => {
      isInterrupted = true;
      resolve();
    });
  }
});

/** Runs scenarios on new machines, in a network that has no uplink. */
async function runTrial(
  scenarios: readonly Scenario[],
  options: Omit<Trial, "machines" | "addLaptop">,
): Promise<void> {
  const place = mkdtempSync(join(options.directory, "trial-"));
  chmodSync(place, 0o755);
  const booted: Machine[] = [];
  const cgroups: string[] = [];
  await using network = await TestNetwork.create();
  await using registry = await startRegistry(network, place);
  let link: Disposable | undefined;
  async function boot(name: string): Promise<Machine> {
    const machine = await Machine.boot(await network.addHost(name), join(place, name));
    machine.environment["SSL_CERT_FILE"] = registry.certificate;
    booted.push(machine);
    return machine;
  }
  async function addLaptop(): Promise<Machine> {
    const laptop = await boot("laptop");
    link = await moveAway(laptop, network);
    return laptop;
  }
  try {
    while (booted.length < GROUPS[scenarios[0]!.group]) await boot(`m${booted.length + 1}`);
    const machines = [...booted];
    const work = async (): Promise<void> => {
      await options.side.start(machines, (name) => cgroups.push(name));
      for (const scenario of scenarios) await scenario.run({ ...options, machines, addLaptop });
    };
    await Promise.race([work(), interrupted]);
    await options.side.finish?.();
  } finally {
    link?.[Symbol.dispose]();
    for (const machine of booted) await machine.powerOff();
    for (const name of cgroups) await removeCgroups(name);
    rmSync(place, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** A side, and the column that collects its figures. */
interface Entrant {
  readonly side: Side;
  readonly title: string;
  readonly samples: Map<Row, number[]>;
}

function entrant(side: Side, title: string = side.name): Entrant {
  return { side, title, samples: new Map() };
}

async function earlierRelease(release: string, node: string): Promise<Entrant> {
  const root = await findRelease(release);
  return entrant(flotilla({ name: "Release", root, node }), basename(release));
}

async function main(directory: string): Promise<void> {
  const scenarios = SCENARIOS.filter(({ name }) => isWanted(name));
  const groups = Object.keys(GROUPS).map((name) => scenarios.filter(({ group }) => group === name));
  const node = join(directory, "node");
  const profiles = process.env["PROFILE"];
  const results = {
    flotilla: entrant(flotilla({ name: "Flotilla", root: REPOSITORY, node, profiles })),
    docker: entrant(DOCKER),
    ...(RELEASE && { release: await earlierRelease(RELEASE, node) }),
  };
  const entrants = Object.values(results).filter(({ side }) => SIDE.test(side.name));
  prepareImages();
  if (isWanted("laptop")) installLaptopTools();
  copyFileSync(process.execPath, node);
  if (isWanted("build")) writeLargeContext(join(directory, "large"));
  try {
    for (let round = 1; round <= ROUNDS; round++) {
      for (const group of groups.filter(({ length }) => length > 0)) {
        for (const { side, samples } of entrants) {
          const record = (row: Row, value: number): void => {
            samples.set(row, [...(samples.get(row) ?? []), value]);
            console.error(`Round ${round}, ${side.name}: ${ROWS[row]}: ${shown(row, value)}`);
          };
          if (isInterrupted) return;
          // The other trials still give their figures.
          await runTrial(group, { side, directory, record }).catch((error: unknown) => {
            console.error(`Round ${round}, ${side.name} failed:`, error);
            process.exitCode = 1;
          });
        }
      }
      // A trial inherits the disk's pending work and the caches, so the sides take turns to go first.
      entrants.push(...entrants.splice(0, 1));
    }
  } finally {
    console.log(formatReport(results));
  }
}

const problem = SIDE.test(DOCKER.name) ? dockerUnavailable() : undefined;
if (problem !== undefined) throw new Error(problem);
const directory = mkdtempSync(join(tmpdir(), "flotilla-bench-"));
chmodSync(directory, 0o755);
await main(directory).finally(() => rmSync(directory, { recursive: true, force: true }));
if (isInterrupted) process.exit(130);
