import { execSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { EditTracker } from "./edits.js";

const WEB = { unit: "shop-web@1.service", project: "shop", service: "web" };

it.each([
  ["file", true, "echo 2 >file", [false]],
  ["file", true, "chmod 700 file", [false]],
  ["file", true, "echo 1 >file", []],
  ["file", true, "echo 2 >new; mv new file", [true]],
  ["file", true, "rm file", []],
  ["file", false, "echo 2 >file", []],
  ["file", false, "echo 2 >new; mv new file", [true]],
  ["log", true, "echo 2 >>log", []],
  ["conf", true, "echo 2 >conf/b", [false]],
  ["inbox", true, "echo 2 >inbox/a.yml", []],
  ["conf", true, "mkfifo conf/pipe", [false]],
  ["conf", true, "mkdir conf/.git", []],
])(
  "compares %s (read-only: %s) after %s, also in the next daemon",
  async (name, readOnly, script, replaced) => {
    const cwd = mkdtempSync(join(tmpdir(), "flotilla-edits-"));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    execSync("mkdir conf inbox; echo 1 | tee file conf/a; head -c 600000 /dev/zero >log", { cwd });
    const mounts = [{ path: join(cwd, name), target: "/a", readOnly }];
    await new EditTracker(join(cwd, "state")).record(WEB, mounts);

    execSync(script, { cwd });
    const tracker = new EditTracker(join(cwd, "state"));
    await tracker.adopt(WEB, mounts);
    expect((await tracker.list("shop")).map(({ isReplaced }) => isReplaced)).toEqual(replaced);
    expect(await tracker.list("blog")).toEqual([]);

    await tracker.forget(WEB.unit);
    expect(await tracker.list("shop")).toEqual([]);
  },
);
