import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { findBrokenMounts } from "./mounts.js";

it("finds the containers that a new wrapper would leave without their program", async () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "mounts-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const docker = join(root, "usr/bin/docker");
  mkdirSync(join(root, "usr/bin"), { recursive: true });
  symlinkSync("usr/bin", join(root, "bin"));
  writeFileSync(docker, "the program");
  const sources = { ci: "usr/bin/docker", linked: "bin/docker", copied: "opt/docker" };
  const containers = Object.entries(sources).map(([name, source]) => ({
    Name: `/${name}`,
    Mounts: [{ Source: join(root, source) }],
  }));

  const found = await findBrokenMounts([docker], containers);
  expect(found.map(({ text }) => text.split(" ")[0])).toEqual(["ci", "linked"]);
  writeFileSync(docker, "#!/bin/sh\n# Written by flotilla migrate.");
  expect(await findBrokenMounts([docker], containers)).toEqual([]);
});
