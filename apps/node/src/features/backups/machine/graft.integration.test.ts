import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { graft } from "./graft.js";

it("gives the parents of grafted files the attributes that the backup has", async () => {
  const root = mkdtempSync(join(tmpdir(), "flotilla-graft-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (script) => execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" });
  const describeParents = (top) => sh(`cd ${top}; stat -c '%n %u:%g %a %Y' . a a/b`);
  sh(`mkdir -p saved/a/b staged; echo 1 >saved/a/b/db; echo 2 >saved/a/b/db-wal
    chmod 750 saved; chmod 2770 saved/a; chmod 711 saved/a/b
    chown -R 1234:1235 saved 2>/dev/null || :; touch -d 2020-02-02 saved saved/a saved/a/b`);

  const staged = join(root, "staged");
  const scratch = join(staged, "scratch");
  for (const [name, other] of [
    ["db", "db-wal"],
    ["db-wal", "db"],
  ]) {
    sh(`cp -a saved staged/scratch; rm staged/scratch/a/b/${other}
      touch -r saved staged staged/scratch/a/b`);
    const source = { root: scratch, path: join(scratch, "a/b", name) };
    const target = { root: staged, path: join(staged, "a/b", name) };
    await graft(source, target, new AbortController().signal);
    expect(describeParents("staged")).toBe(describeParents("saved"));
  }
  expect(sh("diff -r saved staged")).toBe("");
});
