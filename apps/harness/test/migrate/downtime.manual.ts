// Measures how long the sites of home/ store no rows during a move, and during Docker's own stop and start.
import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { findRelease } from "../../src/bench/release.js";
import { RELEASE } from "../../src/bench/table.js";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { HOME_PROJECTS, startHomeProjects } from "./home-projects.js";
import { stepsIn } from "./observed-move.js";
import type { Server } from "./server.js";
import { migrate } from "./sides.js";
import { SystemdServer } from "./systemd-server.js";
import { Writers } from "./writers.js";

const { MB = "5000", ROUNDS = "1" } = process.env;
const MEDIA_FILE_MB = 100;
const SMALL_FILES = 20_000;
const BUILDS = [
  { build: "this checkout", root: REPOSITORY },
  ...(RELEASE ? [{ build: RELEASE, root: await findRelease(RELEASE) }] : []),
];

/** A fifth of the data goes into the table that is being written to, and the rest into files. */
async function fillVolumes(server: Server, megabytes: number): Promise<void> {
  const tableRows = (megabytes / 5) * 1_000;
  const mediaFiles = Math.ceil((megabytes * 0.8) / MEDIA_FILE_MB);
  await server.sh(`docker exec postgres-app-1 psql -c 'ALTER TABLE orders ADD note text' \\
      -c "INSERT INTO orders (note) SELECT repeat(md5(n::text), 30) FROM generate_series(1, ${tableRows}) n" \\
      -c 'CREATE INDEX ON orders (item)' -c 'VACUUM (ANALYZE, PARALLEL 0)' -c CHECKPOINT
    cd /var/lib/docker/volumes/library/_data
    head -c ${MEDIA_FILE_MB}MB /dev/urandom >film.1
    for n in $(seq 2 ${mediaFiles}); do cp --reflink=never film.1 film.$n; done
    mkdir covers; head -c ${SMALL_FILES * 4}K film.1 | split -b 4K -a 4 - covers/
    sync -f .`);
}

/** Runs a Compose command in all projects at once, which is Docker's fastest way. */
const inAllProjects = (verb: string) =>
  `printf '%s\\n' ${HOME_PROJECTS.join(" ")} | xargs -P 0 -I % env -C % docker compose --progress quiet ${verb}`;

const SCRIPTS = {
  "Docker's stop and start": `${inAllProjects("stop")}\n${inAllProjects("start")}`,
  "from-docker": migrate("from-docker"),
  "to-docker": migrate("to-docker"),
};

const seconds = (ms: number) => `${(ms / 1_000).toFixed(1)} s`;

/** Runs a script that must succeed, and returns the duration of each step that it announces. */
async function timeSteps(server: Server, script: string): Promise<string[]> {
  const command = server.launch(script);
  const starts = new Map<string, number>();
  while (command.running) {
    for (const step of stepsIn(command.output())) {
      if (!starts.has(step)) starts.set(step, Date.now());
    }
    await sleep(100);
  }
  if (process.env["VERBOSE"]) console.log(command.output());
  expect((await command.exited).code, command.output()).toBe(0);

  const ends = [...starts.values(), Date.now()].slice(1);
  return [...starts].map(([step, start], index) => `${step} ${seconds(ends[index] - start)}`);
}

it.for(BUILDS)("measures a move with $build", { timeout: 7_200_000 }, async ({ build, root }) => {
  console.log(build);
  await using server = await SystemdServer.start();
  const sites = await startHomeProjects(server);
  await server.installFlotilla(root);
  await fillVolumes(server, Number(MB));
  console.log(await server.sh("du -s --si /var/lib/docker/volumes"));
  await using writers = new Writers(server, sites);
  await writers.untilServed();

  for (let round = 1; round <= Number(ROUNDS); round++) {
    for (const [name, script] of Object.entries(SCRIPTS)) {
      const began = Date.now();
      const steps = await timeSteps(server, script);
      const totalMs = Date.now() - began;
      await writers.expectNoLoss();
      const gaps = Object.entries(writers.longestGapsMs(began)).sort((a, b) => b[1] - a[1]);
      console.log(`${name}: the command took ${seconds(totalMs)}, load ${loadavg()[0].toFixed(1)}`);
      if (steps.length > 0) console.log(`  steps: ${steps.join(", ")}`);
      console.log(`  down: ${gaps.map(([site, ms]) => `${site} ${seconds(ms)}`).join(", ")}`);
    }
  }
});
