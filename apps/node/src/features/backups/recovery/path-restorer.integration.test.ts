import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { workDirectory } from "../credentials.js";
import { createParents, parentsTag } from "../machine/parent-directories.js";
import { PathRestorer } from "./path-restorer.js";
import { Progress } from "./progress.js";

function setUp() {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-recovery-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (script, cwd = root) => execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" });
  const dataDirectory = join(root, "node");
  mkdirSync(workDirectory(dataDirectory), { recursive: true });
  sh("mkdir -p app/db; echo found | tee app/file app/db/file");

  /** Begins a run of the command. The result restores a path, or returns the obstacle. */
  function begin({ isTrial = false } = {}) {
    const progress = new Progress(dataDirectory);
    const options = { dataDirectory, repository: { location: join(root, "repository") }, isTrial };
    const restorer = new PathRestorer(progress, new Set(["worker"]), options);
    return async (name, facts = {}, script = "echo saved >file") => {
      const item = { type: "volume", machine: "old", ...facts };
      const [path, snapshot] = [join(root, name), { id: `${item.machine} ${name}` }];
      const obstacle = await restorer.findObstacle(item, path, snapshot);
      const source = { isFile: false, fill: async (directory) => sh(script, directory) };
      return obstacle ?? restorer.restore(item, path, progress.begin(snapshot.id, "path"), source);
    };
  }
  return { root, sh, begin };
}

describe("a path of a restored cluster", { timeout: 120_000 }, () => {
  it("keeps the files that were there, also if the command is repeated", async () => {
    const { sh, begin } = setUp();
    const kept = await begin()("app");
    expect(await begin()("app")).toEqual(kept);
    expect(sh(`cat app/file ${kept}/file ${kept}/db/file`)).toBe("saved\nfound\nfound\n");
  });

  it("leaves other data inside it to its own backup, but not a path that is only read", async () => {
    const { sh, begin } = setUp();
    const restore = begin();
    await restore("app", { excluded: ["db"] }, "mkdir logs; echo outer >logs/file");
    const kept = await restore("app/db");
    expect(await restore("app/logs")).toEqual([]);
    expect(sh(`cat app/db/file ${kept}/file app/logs/file`)).toBe("saved\nfound\nouter\n");
  });

  it("is not replaced in a trial, or if it is an absolute bind mount", async () => {
    const { sh, begin } = setUp();
    expect(await begin({ isTrial: true })("app")).toBe("this machine has files there");
    expect(await begin()("app", { type: "path" })).toBe("this machine has files there");
    expect(sh("cat app/file")).toBe("found\n");
  });

  it("gets its missing parents back as they were, or else private ones", async () => {
    const { root, sh } = setUp();
    const path = join(root, "app/db/file");
    sh("chmod 750 app; chmod 711 app/db; chown 1234:1235 app 2>/dev/null || :");
    const describeParents = () => sh("stat -c '%u:%g %a' app app/db");
    const [before, tag] = [describeParents(), await parentsTag(path)];
    sh("rm -r app");
    await createParents(path, tag);
    expect(describeParents()).toBe(before);

    sh("rm -r app/db");
    await createParents(path);
    expect(sh("stat -c %a app app/db")).toBe("750\n700\n");
  });

  it("goes to only one of two machines that had it", async () => {
    const restore = setUp().begin();
    await restore("new");
    expect(await restore("new", { machine: "second" })).toContain("another machine");
  });

  it("is not written on a worker's word alone", async () => {
    const restore = setUp().begin();
    expect(await restore("new", { machine: "worker" })).toContain("only a worker");
    expect(await restore("new", { machine: "worker", isPathDeclared: true })).toEqual([]);
  });
});
