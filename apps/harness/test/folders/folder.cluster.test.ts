import { rmSync } from "node:fs";
import { join } from "node:path";
import { deployFolder, followDeployment, submitRequest } from "@flotilla/deploy";
import { waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { OneMember } from "../units/one-member.js";
import { edit, linesOf, writeFolder } from "./support.js";

const one = OneMember.forThisFile();
const pathOf = (name: string): string => join(one.directory, name);

async function ok(...args: string[]): Promise<string> {
  const { code, stderr } = await one.flotilla(...args);
  expect(code, stderr).toBe(0);
  return stderr;
}

const job = (script: string): string =>
  `[Service]\nType=oneshot\nExecStart=/bin/sh -c '${script}'\n`;

it("starts what a target wants, applies an edit only on deploy, and stops its parts", async () => {
  const log = pathOf("shop.log");
  const folder = writeFolder(pathOf("shop"), {
    "shop.target": "[Unit]\nWants=worker.service\n[Install]\nWantedBy=multi-user.target\n",
    "worker.service": `[Unit]
PartOf=shop.target
Requires=migrate.service
After=migrate.service
[Service]
EnvironmentFile=worker.env
ExecStart=/bin/sh -c 'echo $WORD >>${log}; exec sleep 1000'
`,
    "worker.env": "WORD=first\n",
    "migrate.service": job(`echo migrated >>${log}`),
    "manual.service": job(`echo manual >>${log}`),
  });
  await ok("start", folder);
  await waitFor("the worker", () => linesOf(log).includes("first"));
  expect(linesOf(log)).toEqual(["migrated", "first"]);

  edit(`${folder}worker.env`, "first", "second");
  rmSync(`${folder}manual.service`);
  expect(await one.flotilla("start", folder)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/worker.service has changed\n.*manual.service is no longer/),
  });
  await ok("deploy", "--healthy=0", folder);
  await waitFor("the new value", () => linesOf(log).includes("second"));
  expect(await one.member.api.findUnit("manual.service")).toBeUndefined();

  await ok("stop", "shop.target");
  const worker = await one.member.api.unit("worker.service");
  expect(worker).toMatchObject({ desired: "loaded", states: [{ active: "inactive" }] });
  expect(worker.content).not.toContain("second");

  await ok("destroy", folder);
  expect(await one.member.api.units()).toEqual([]);
});

it("lets a program deploy a folder, and keeps that release in a rollback after a typo", async () => {
  const { api } = one.member;
  const log = pathOf("program.log");
  const directory = writeFolder(pathOf("program"), {
    "greeter.service": `[Service]\nExecStart=/bin/sh -c 'echo first >>${log}; exec sleep 1000'\n`,
  });
  const deploy = () => deployFolder(api, { directory, healthyMs: 0 });
  await deploy();
  edit(`${directory}greeter.service`, "first", "second");
  expect(await deploy()).toMatchObject({
    plan: { services: [{ unit: "greeter.service", action: "update" }] },
    deployment: { phase: "done" },
  });
  await waitFor("the edit", () => linesOf(log).includes("second"));

  edit(`${directory}greeter.service`, "ExecStart", "ExecStrat");
  await expect(deploy()).rejects.toMatchObject({ code: "bad-unit" });
  const request = { action: "rollback" };
  await followDeployment(
    api,
    (await submitRequest(api, { project: "program", request })).deployment,
  );
  expect((await api.unit("greeter.service")).content).toContain("second");
});

it("runs the handler of a timed job that fails", async () => {
  const log = pathOf("dump.log");
  const folder = writeFolder(pathOf("backup"), {
    "dump.timer": "[Timer]\nOnActiveSec=100ms\nAccuracySec=10ms\n",
    "dump.service": `[Unit]\nOnFailure=notify@%n.service\n${job(`echo ran >>${log}; exit 1`)}`,
    "notify@.service": job(`echo %i failed >>${log}`),
  });
  await ok("start", folder);
  await waitFor("the handler", () => linesOf(log).length >= 2);
  expect(linesOf(log)).toEqual(["ran", "dump.service failed"]);
});

it("warns of the lines of single units that have no effect", async () => {
  const folder = writeFolder(pathOf("single"), {
    "all.target": "[Unit]\nWants=part.service network-online.target\n",
    "part.service": `[Unit]\nOnFailure=mail@%n.service\n${job("true")}`,
    "mail@.service": job("true"),
  });
  expect(await ok("submit", `${folder}mail@.service`, `${folder}part.service`)).toMatch(
    /part.service:2:\d+: warning: OnFailure=mail@part.service.service has no effect/,
  );
  const warnings = await ok("start", "--no-block", `${folder}all.target`);
  expect(warnings).toMatch(/all.target:2:\d+: warning: Wants=part.service does not start/);
  expect(warnings).not.toContain("network-online");
});

const ENABLED = "[Install]\nWantedBy=default.target\n";
const server = (script: string): string =>
  `[Service]\nExecStart=/bin/sh -c '${script}'\nRestart=always\n${ENABLED}`;

it("brings a removed unit back if its successor crashes, and can undo one that works", async () => {
  const log = pathOf("wiki.log");
  const folder = writeFolder(pathOf("wiki"), {
    "web.service": server(`echo web >>${log}; exec sleep 1000`),
    "cache.service": server("exec sleep 1000"),
  });
  await ok("start", folder);
  // A rollback returns only to a revision whose units have stayed up for a moment.
  await waitFor("the first revision to have worked", async () => {
    const [first] = await one.member.api.projects.revisions("wiki");
    return first !== undefined && first.unconfirmed === undefined;
  });

  rmSync(`${folder}web.service`);
  writeFolder(folder, { "site.service": server("sleep 0.3; exit 1") });
  expect(await one.flotilla("deploy", folder)).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/cannot start site: .*; it was rolled back/),
  });
  expect(await one.member.api.findUnit("site.service")).toBeUndefined();
  expect(linesOf(log)).toEqual(["web", "web"]);

  writeFolder(folder, { "site.service": server(`echo site >>${log}; exec sleep 1000`) });
  await ok("deploy", "--healthy=0", folder);
  expect(await one.member.api.findUnit("web.service")).toBeUndefined();

  await ok("compose", "-p", "wiki", "rollback");
  expect(await one.member.api.findUnit("site.service")).toBeUndefined();
  expect(linesOf(log)).toEqual(["web", "web", "site", "web"]);
  await ok("destroy", folder);
});

it("stops a timer that the folder no longer enables", async () => {
  const folder = writeFolder(pathOf("jobs"), {
    "prune.timer": "[Timer]\nOnCalendar=*:*:*\n[Install]\nWantedBy=timers.target\n",
    "prune.service": job("true"),
    "queue.service": server("exec sleep 1000"),
  });
  await ok("start", folder);
  edit(`${folder}prune.timer`, "[Install]\nWantedBy=timers.target\n", "");
  await ok("deploy", "--healthy=0", folder);
  expect(await one.member.api.unit("prune.timer")).toMatchObject({ desired: "inactive" });
  expect(await one.member.api.unit("prune.service")).toMatchObject({ desired: "loaded" });
});
