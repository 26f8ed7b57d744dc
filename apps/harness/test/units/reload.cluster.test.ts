import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { isAlive, waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { OneMember } from "./one-member.js";

const one = OneMember.forThisFile();
const SLEEP = "[Service]\nExecStart=/bin/sleep 600\n";
const running = (name: string) => one.untilSub(name, "active (running)");

it("reloads a template's instances in turn, up to the first failure, and restarts none", async () => {
  const content = `${SLEEP}ExecReload=/bin/sh -c 'echo reloading $MAINPID; test %i != 2'\n`;
  const names = ["web@1.service", "web@2.service", "web@3.service"];
  for (const name of names) await one.launch(name, content);
  const pids = async () => (await Promise.all(names.map(running))).map(({ mainPid }) => mainPid);
  const before = await pids();

  const { code, stdout, stderr } = await one.flotilla("reload", "web@");
  expect(stdout).toMatch(/^Unit web@1.service reloaded on \S+\n$/);
  expect(stderr).toMatch(/cannot reload web@2.service on \S+: its reload command failed/);
  expect(code).toBe(1);
  await one.untilWritten("web@1.service", `reloading ${before[0]}`);
  expect(await one.written("web@3.service")).toEqual([]);
  expect(await pids()).toEqual(before);
});

it("says why a unit cannot be reloaded", async () => {
  const { api } = one.member;
  await one.launch("plain.service", SLEEP);
  await running("plain.service");
  await expect(api.reload("plain.service")).rejects.toThrow("it has no reload command");

  await api.put("plain.service", { desired: "loaded" });
  await one.untilSub("plain.service", "inactive (dead)");
  await expect(api.reload("plain.service")).rejects.toThrow("it is inactive");
});

it("restarts and stops a socket's service through the API, and the socket starts it again", async () => {
  const { api } = one.member;
  const [script, path] = [join(one.directory, "pid.pl"), join(one.directory, "pid.sock")];
  writeFileSync(script, 'open(L, "+<&=3"); while (accept(C, L)) { print C $$; close C }');
  const servingPid = async () => Number(await text(connect(path)));
  const content = `[Service]\nExecStart=/usr/bin/perl ${script}\n`;
  await api.put("pid.service", { content, desired: "loaded" });
  await one.launch("pid.socket", `[Socket]\nListenStream=${path}\n`);
  await one.untilSub("pid.socket", "active (listening)");

  const first = await servingPid();
  await api.put("pid.service", { content, desired: "loaded" });
  expect(await servingPid()).toBe(first);

  expect(await api.restart("pid.service")).toMatchObject({ result: "done" });
  expect(isAlive(first)).toBe(false);
  expect((await api.unit("pid.service")).desired).toBe("loaded");

  const second = await servingPid();
  await api.put("pid.service", { desired: "loaded" });
  await one.untilSub("pid.service", "inactive (dead)");
  expect(isAlive(second)).toBe(false);
  await expect(api.restart("pid.service")).rejects.toMatchObject({ code: "not-launched" });

  const third = await servingPid();
  expect((await one.flotilla("stop", "pid.service")).code).toBe(0);
  expect(isAlive(third)).toBe(false);
});

it("stops a unit that another has started, while its automatic restart waits", async () => {
  const { api } = one.member;
  const slow = join(one.directory, "slow");
  const gate = `[Service]\nType=oneshot\nExecStart=/bin/sh -c 'test ! -e ${slow} || sleep 600'\n`;
  const helper = `${SLEEP}Restart=always\n[Unit]\nWants=gate.service\nAfter=gate.service\n`;
  await api.put("gate.service", { content: gate, desired: "loaded" });
  await api.put("helper.service", { content: helper, desired: "loaded" });
  await one.untilSub("gate.service", "inactive (dead)");
  await one.untilSub("helper.service", "inactive (dead)");
  await one.launch("main.service", `${SLEEP}[Unit]\nWants=helper.service\n`);
  const { mainPid } = await running("helper.service");

  writeFileSync(slow, "");
  process.kill(mainPid, "SIGKILL");
  await one.untilSub("gate.service", "activating (start)");
  await one.untilSub("helper.service", "inactive (dead)");
  const published = async () => (await api.states()).find(({ name }) => name === "helper.service");
  await waitFor("its waiting restart", async () => (await published()).sub === "auto-restart");

  await api.put("helper.service", { desired: "loaded" });
  await waitFor("its stop", async () => (await published()).sub === "dead");
});
