import { existsSync, writeFileSync } from "node:fs";
import { mkdir, open, readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { temporaryDirectory } from "./support/harness.js";
import { CANNOT_RUN, startReal } from "./support/real.js";

if (CANNOT_RUN) console.warn(`skipped: ${CANNOT_RUN}`);

describe.skipIf(CANNOT_RUN)("paths", () => {
  it("PathExists= starts at once, or when it comes", async () => {
    const directory = await temporaryDirectory();
    const file = join(directory, "deep/er/go");
    const { supervisor, reached, states } = await startReal();
    await supervisor.load("p.service", `[Service]\nType=oneshot\nExecStart=/bin/rm ${file}\n`);
    await supervisor.load("p.path", `[Path]\nPathExists=${file}\n`);
    expect(await supervisor.start("p.path")).toBe("done");
    expect((await supervisor.status("p.path"))?.sub).toBe("waiting");
    await mkdir(join(directory, "deep/er"), { recursive: true });
    await writeFile(file, "");
    await reached("p.service", ({ sub }) => sub === "dead");
    await expect.poll(() => states("p.path")).toEqual(["waiting", "running", "waiting"]);
    expect(existsSync(file)).toBe(false);
  });

  it("starts its service again after that was unloaded and loaded", async () => {
    const { supervisor } = await startReal();
    const service = "[Service]\nExecStart=/bin/sleep 60\n";
    const subState = async () => (await supervisor.status("u.service"))?.sub;
    await supervisor.load("u.service", service);
    await supervisor.load("u.path", "[Path]\nPathExists=/\n");
    await supervisor.start("u.path");
    await expect.poll(subState).toBe("running");

    await supervisor.unload("u.service");
    await supervisor.load("u.service", service);
    await expect.poll(subState).toBe("running");
  });

  it("PathChanged= triggers on close after a write, as soon as the unit is waiting", async () => {
    const path = join(await temporaryDirectory(), "file");
    const { supervisor, runtime, reached, states } = await startReal();
    await supervisor.load("c.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n");
    await supervisor.load("c.path", `[Path]\nPathChanged=${path}\n`);
    await writeFile(path, "");
    await supervisor.start("c.path");
    const file = await open(path, "a");
    await file.write("begin");
    // After two round trips, the runtime would have reported the write.
    const address = { family: "unix", path } as const;
    await (await runtime.listen({ id: "next", type: "changes", address })).close();
    expect(states("c.path")).toEqual(["waiting"]);
    await file.close();
    await reached("c.service", ({ sub }) => sub === "dead");
    await expect.poll(() => states("c.path")).toEqual(["waiting", "running", "waiting"]);
  });

  it("PathChanged= misses nothing that is done once its unit is known to rest", async () => {
    const path = join(await temporaryDirectory(), "file");
    const { supervisor, states } = await startReal();
    await supervisor.load("c.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n");
    await supervisor.load("c.path", `[Path]\nPathChanged=${path}\n`);
    await supervisor.start("c.path");
    supervisor.onChange(({ name, sub }) => {
      const isFirst = states("c.service").length === 2;
      if (name === "c.service" && sub === "dead" && isFirst) writeFileSync(path, "again");
    });
    // At one stroke: to make a file and to close it are two things.
    await writeFile(`${path}.new`, "");
    await rename(`${path}.new`, path);
    await expect.poll(() => states("c.service")).toEqual(["start", "dead", "start", "dead"]);
  });

  it("detects a path that appears after the runtime loses its helper", async () => {
    const path = join(await temporaryDirectory(), "file");
    const { supervisor, runtime, reached } = await startReal();
    await supervisor.load("e.service", "[Service]\nExecStart=/bin/sleep 60\n");
    await supervisor.load("e.path", `[Path]\nPathExists=${path}\n`);
    await supervisor.start("e.path");
    process.kill(runtime.helperPid, "SIGKILL");
    await writeFile(path, "");
    await reached("e.service", ({ sub }) => sub === "running");
  });

  it("PathModified= and DirectoryNotEmpty=", async () => {
    const directory = await temporaryDirectory();
    const file = join(directory, "watched");
    await writeFile(file, "1");
    const { supervisor, reached, changes } = await startReal();
    await supervisor.load("m.service", "[Service]\nExecStart=/bin/sleep 60\n");
    await supervisor.load("m.path", `[Path]\nPathModified=${file}\n`);
    await supervisor.start("m.path");
    await writeFile(file, "2");
    await reached("m.service", ({ sub }) => sub === "running");
    await supervisor.load(
      "d.service",
      `[Service]\nType=oneshot\nExecStart=/bin/rm -r ${directory}/d\n`,
    );
    await supervisor.load(
      "d.path",
      `[Path]\nDirectoryNotEmpty=${directory}/d\nMakeDirectory=yes\n`,
    );
    await supervisor.start("d.path");
    await writeFile(join(directory, "d/x"), "");
    await reached("d.service", ({ sub }) => sub === "dead");
    expect(changes.some(({ name, sub }) => name === "d.path" && sub === "running")).toBe(true);
    await rm(directory, { recursive: true, force: true });
  });

  it("MakeDirectory= creates PathChanged= directories if it can, but no PathExists= paths", async () => {
    const directory = await temporaryDirectory();
    const { supervisor, notes } = await startReal();
    await supervisor.load("p.service", "[Service]\nExecStart=/bin/true\n");
    const places = [
      `PathExists=${directory}/file`,
      `PathExistsGlob=${directory}/*.job`,
      `PathChanged=${directory}/in/box`,
      "PathChanged=/proc/absent/box",
    ];
    await supervisor.load("p.path", `[Path]\n${places.join("\n")}\nMakeDirectory=yes\n`);
    expect(await supervisor.start("p.path")).toBe("done");
    expect(await readdir(directory, { recursive: true })).toEqual(["in", "in/box"]);
    expect((await notes("p.path")).join("\n")).toContain("Failed to create /proc/absent/box");
  });

  it("a path that keeps existing hits the trigger limit", async () => {
    const { supervisor, reached } = await startReal();
    await supervisor.load(
      "p.service",
      "[Unit]\nConditionPathExists=/absent\n[Service]\nExecStart=/bin/true\n",
    );
    await supervisor.load("p.path", "[Path]\nPathExists=/etc\nTriggerLimitBurst=3\n");
    await supervisor.start("p.path");
    const end = await reached("p.path", ({ sub }) => sub === "failed");
    expect(end.result).toBe("trigger-limit-hit");
  });
});
