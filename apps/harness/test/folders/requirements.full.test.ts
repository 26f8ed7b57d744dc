import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { OneMember } from "../units/one-member.js";
import { linesOf, writeFolder } from "./support.js";

const one = OneMember.forThisFile();

const ENABLED = "[Install]\nWantedBy=default.target\n";
const requires = (name: string): string => `[Unit]\nRequires=${name}\nAfter=${name}\n`;

/** Starts a folder with a job, and with two servers of which one requires the other. */
async function startFolder(name: string) {
  const log = join(one.directory, `${name}.log`);
  const server = `[Service]\nExecStart=/bin/sh -c 'echo %N >>${log}; exec sleep 1000'\n`;
  const job = `[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo %N >>${log}'\n`;
  const write = (files) => writeFolder(join(one.directory, name), files);
  const folder = write({
    "app.service": server + ENABLED,
    "migrate.service": job + ENABLED,
    "front.service": requires("app.service") + server + ENABLED,
  });
  onTestFinished(async () => void (await one.flotilla("destroy", folder)));
  await one.flotilla("start", folder);
  await waitFor("the first starts", () => linesOf(log).length === 3);

  const deploy = (healthy = "--healthy=0") =>
    one.flotilla("deploy", healthy, "--deadline=20", folder);
  return { server, job, write, deploy, laterStarts: () => linesOf(log).slice(3) };
}

const stateOf = async (unit: string) =>
  (await one.member.api.states()).find(({ name }) => name === unit);

async function crash(unit: string): Promise<void> {
  process.kill((await stateOf(unit)).mainPid, "SIGKILL");
  await waitFor("its failure", async () => (await stateOf(unit)).active === "failed");
}

it.each([
  ["the same deployment has stopped it", "same"],
  ["an earlier deployment has stopped it", "earlier"],
  ["it is unloaded", "unloaded"],
  ["it is stopped, and the edited unit has failed", "failed"],
])("starts a newly required job and its dependants, although %s", async (_title, name) => {
  const { server, job, write, deploy, laterStarts } = await startFolder(name);
  write({ "migrate.service": job });
  if (name !== "same") await deploy();
  if (name === "unloaded") await one.flotilla("unload", "migrate.service");
  if (name === "failed") await crash("app.service");

  write({ "app.service": requires("migrate.service") + server + ENABLED });
  const { code, stderr } = await deploy();
  expect(code, stderr).toBe(0);
  await waitFor("the app", () => laterStarts().includes("app"));
  await waitFor("the front", () => laterStarts().includes("front"));
  expect(laterStarts()[0]).toBe("migrate");
});

it.each([
  ["runs on demand", "demand", ""],
  ["is enabled", "enabled", ENABLED],
])(
  "returns from a crash loop that has used up the limit of a job that %s",
  async (_, name, install) => {
    const { server, job, write, deploy, laterStarts } = await startFolder(name);
    const app = `${requires("migrate.service")}StartLimitIntervalSec=0\n${ENABLED}`;
    const limit = "[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=3\n";
    write({ "migrate.service": limit + job + install, "app.service": app + server });
    expect((await deploy()).code).toBe(0);

    const before = laterStarts().length;
    write({ "app.service": `${app}[Service]\nExecStart=/bin/false\nRestart=always\n` });
    const { code, stderr } = await deploy("--healthy=10");
    expect(code).toBe(1);
    expect(stderr).toContain("it was rolled back");
    await waitFor("the previous version", () => laterStarts().slice(before).includes("app"));
  },
);

it.each([
  ["a dependency", "dependency", "app.service"],
  ["the restarting unit", "own", "front.service"],
])("returns from a broken file of %s while a restart waits for a job", async (_, name, broken) => {
  const { server, write, deploy, laterStarts } = await startFolder(name);
  const held = join(one.directory, `${name}.held`);
  const units = {
    "app.service": ENABLED,
    "front.service": requires("app.service migrate.service") + ENABLED,
  };
  write({
    "migrate.service": `[Service]\nType=oneshot\nExecStart=/bin/sh -c 'while [ -e ${held} ]; do sleep 0.1; done'\n`,
    "front.service": units["front.service"] + server,
  });
  expect((await deploy()).code).toBe(0);

  writeFileSync(held, "");
  await one.flotilla("restart", "--no-block", "front.service");
  await waitFor("its stop", async () => (await stateOf("front.service")).active === "inactive");
  const before = laterStarts().length;
  const { hash } = await stateOf(broken);
  const ran = join(one.directory, `${name}.ran`);
  write({ [broken]: `${units[broken]}[Service]\nExecStart=/bin/sh -c 'touch ${ran}; exit 1'\n` });
  const deployed = deploy("--healthy=10");
  // A file that does not wait for the job can fail and be rolled back between two polls.
  await waitFor("the new file", async () => {
    return existsSync(ran) || (await stateOf(broken))?.hash !== hash;
  });
  rmSync(held);

  expect((await deployed).stderr).toContain("it was rolled back");
  await waitFor("the front", () => laterStarts().slice(before).includes("front"));
  await waitFor("its state", async () => (await stateOf("front.service")).active === "active");
});

it("restarts a unit more often than the limit of its job allows", async () => {
  const { server, job, write, deploy, laterStarts } = await startFolder("restarts");
  write({
    "migrate.service": `[Unit]\nStartLimitIntervalSec=1h\nStartLimitBurst=2\n${job}`,
    "front.service": requires("migrate.service") + server + ENABLED,
  });
  expect((await deploy()).code).toBe(0);

  const before = laterStarts().length;
  for (let count = 0; count < 3; count++) {
    const { code, stderr } = await one.flotilla("restart", "front.service");
    expect(code, stderr).toBe(0);
  }
  expect(
    laterStarts()
      .slice(before)
      .filter((name) => name === "migrate"),
  ).toHaveLength(3);
});

it("runs only the new version of a script that requires a server, and has exited by itself", async () => {
  const { write, deploy } = await startFolder("script");
  const log = join(one.directory, "script.runs");
  const script = (version: string) =>
    `${requires("app.service")}[Service]\nExecStart=/bin/sh -c 'echo ${version} >>${log}'\n${ENABLED}`;
  write({ "seed.service": script("first") });
  await deploy();
  await waitFor("its exit", async () => {
    return (await one.member.api.unit("seed.service")).run.type === "stopped";
  });

  write({ "seed.service": script("second") });
  const { code, stderr } = await deploy("--healthy=10");
  expect(code, stderr).toBe(0);
  expect(linesOf(log)).toEqual(["first", "second"]);
});
