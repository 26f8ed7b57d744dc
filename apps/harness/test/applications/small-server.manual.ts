// `MEMORY=256,384 npm run bench:small-server -w @flotilla/harness` tries each limit, in MiB.
// It needs root, and the memory controller of cgroup v1.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { PATIENCE } from "@flotilla/test-support";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { busyboxContext } from "../images/support.js";
import { FlotillaEngine } from "./engines.js";
import { LifeCycle } from "./life-cycle.js";
import { postgres } from "./postgres/postgres.js";
import { eventually, Project } from "./project.js";

const CONTROLLER = "/sys/fs/cgroup/memory";
const LIMITS = (process.env["MEMORY"] ?? "256,384").split(",").map(Number);

const SITE = `name: site
services:
  web:
    build: .
    command: httpd -f -h /etc
    x-flotilla: { ingress: web.localhost 80 }
`;

const sh = (script: string) => execFileSync("sh", ["-ec", script], { encoding: "utf8" }).trim();

let root: string;
let archive: string;
beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "flotilla-small-"));
  archive = await buildTestArchive(root);
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

/**
 * Installs a `flotillad` that runs in a cgroup with all that it starts. The programs are copied within
 * that cgroup, because a cached file counts for the cgroup that has first used it.
 */
function installWithLimit(mebibytes: number) {
  const home = mkdtempSync(join(root, "flotilla-small-"));
  const cgroup = join(CONTROLLER, basename(home));
  mkdirSync(cgroup);
  onTestFinished(() => void sh(`find ${cgroup} -depth -type d -delete`));
  writeFileSync(join(cgroup, "memory.limit_in_bytes"), `${mebibytes}M`);
  writeFileSync(join(cgroup, "memory.swappiness"), "0");
  const enter = `echo $$ >${cgroup}/cgroup.procs`;
  sh(`${enter}; cd ${home}; tar -xzf ${archive} --strip-components=1
    cp /usr/bin/caddy /usr/bin/restic .`);
  const mounts = `mount --bind ${cgroup} ${CONTROLLER}
    for name in caddy restic; do mount --bind ${home}/$name /usr/bin/$name; done`;
  const start = `unshare --mount sh -ec '${mounts}; exec "$0" "$@"' ${home}/bin/flotillad "$@"`;
  writeFileSync(join(home, "flotillad"), `#!/bin/sh -e\n${enter}\nexec ${start}\n`, {
    mode: 0o755,
  });
  return { home, cgroup };
}

it.each(LIMITS)("a server with %i MiB", { timeout: 1_800_000 * PATIENCE }, async (mebibytes) => {
  const { home, cgroup } = installWithLimit(mebibytes);
  await using engine = await FlotillaEngine.start({ bin: home, ingress: true });
  const project = new Project(engine, postgres);
  const lifeCycle = new LifeCycle(postgres, project);
  const steps = lifeCycle.steps(engine);

  const report = (step: string) => {
    const stat = readFileSync(join(cgroup, "memory.stat"), "utf8");
    const [anonymous, shared] = ["rss", "shmem"].map((name) =>
      Number(new RegExp(`^total_${name} (\\d+)`, "m").exec(stat)[1]),
    );
    const memory = Math.round((anonymous + shared) / 2 ** 20);
    const disk = Number.parseInt(sh(`du -smxc ${engine.root}/n1-*/data | tail -1`), 10);
    console.log(`${mebibytes} MiB, ${step}: ${memory} MiB without cache; ${disk} MiB of data`);
    const kills = sh(`find ${cgroup} -name memory.oom_control -exec grep -h '^oom_kill ' {} +`);
    expect(kills).not.toMatch(/[1-9]/);
  };
  console.log(`Flotilla and Node: ${Number.parseInt(sh(`du -sm ${home}/lib`), 10)} MiB of disk`);
  report("init");

  const site = join(busyboxContext(engine.root), "compose.yaml");
  writeFileSync(site, SITE);
  await project.cli("compose", "-f", site, "up", "--detach");
  const resolve = ["--insecure", "--resolve", `web.localhost:443:${engine.host.ip}`];
  const visit = () =>
    eventually("the site", () => project.curl(...resolve, "https://web.localhost/motd"));
  await visit();
  report("a build, and a site behind ingress");

  await lifeCycle.firstStart();
  report("PostgreSQL's first start");
  for (const step of ["update", "checkpoint and undo", "backup and restore"] as const) {
    await steps[step]();
    await visit();
    report(step);
  }
});
