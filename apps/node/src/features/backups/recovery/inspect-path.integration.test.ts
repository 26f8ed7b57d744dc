import { execFileSync } from "node:child_process";
import { lstatSync, mkdtempSync, readdirSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { inspectPath } from "./inspect-path.js";
import { chooseLink, createLink } from "./lost-links.js";

function setUp() {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-survivors-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (script) => execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" });
  sh("mkdir -p saved/sub; touch saved/a saved/sub/b; find saved -exec touch -d 2020-02-02 {} +");

  async function walk(visit) {
    for (const path of ["", ...readdirSync(join(root, "saved"), { recursive: true })]) {
      const stats = lstatSync(join(root, "saved", path));
      await visit({ path, type: stats.isFile() ? "file" : "directory", modifiedAt: stats.mtimeMs });
    }
  }
  async function inspect(facts) {
    const time = Date.parse("2021-01-01");
    const expected = { time, walk, apart: [join(root, "data/inner/db")], wasAlone: true };
    return (await inspectPath(join(root, "data"), { ...expected, ...facts })).kind;
  }
  return { root, sh, inspect };
}

/** A backup that began after the folder was made, and before `LATER` changes it. */
const ORIGINAL = { time: Date.parse("2100-01-01") };
const LATER = "touch -d 2101-01-01";
const LIBRARY = "cd saved; touch -d 2020-02-02 $(seq 20) .; cd ..";
const UNSAVED = { walk: undefined };
const COPY = "cp -a saved data";

describe("the files at a path of a restored cluster", () => {
  it.for([
    ["are missing", ":", {}, "nothing"],
    ["are a bare mount point", "mkdir -p data/lost+found", ORIGINAL, "nothing"],
    ["are unchanged", COPY, ORIGINAL, "survivor"],
    ["have all changed", `${COPY}; ${LATER} data/a data/sub/b`, ORIGINAL, "survivor"],
    ["have changed and shrunk", `${LIBRARY}; mkdir data; ${LATER} data/a`, ORIGINAL, "survivor"],
    ["were checked out before the backup", "cp -r saved data", ORIGINAL, "other"],
    ["are a checkout's placeholder", `${LIBRARY}; mkdir data; touch data/a`, ORIGINAL, "other"],
    ["are an unfinished copy", `${LIBRARY}; mkdir data; cp -a saved/a data`, {}, "other"],
    [
      "are a stale copy with a new file",
      `${LIBRARY}; ${COPY}; touch -d 2019-01-01 data/a; touch data/c`,
      {},
      "other",
    ],
    ["are a copy with later work", `${COPY}; rm data/a; touch data/c`, {}, "survivor"],
    ["are a fresh checkout", "cp -r saved data", {}, "other"],
    ["are stale", `${COPY}; touch -d 2019-01-01 data/a`, ORIGINAL, "other"],
    ["have lost one", `${COPY}; rm data/a; touch -r saved data`, ORIGINAL, "other"],
    ["are half restored", `${COPY}; touch data/.flotilla-restoring`, ORIGINAL, "other"],
    ["have an empty backup", `${COPY}; rm -r saved/*`, {}, "survivor"],
    ["have no backup", COPY, UNSAVED, "survivor"],
    ["may be on another old machine", COPY, { ...UNSAVED, wasAlone: false }, "other"],
    ["are only other data", "mkdir -p data/inner/db/x", UNSAVED, "nothing"],
  ])("%s", async ([, script, facts, kind]) => {
    const { sh, inspect } = setUp();
    sh(script);
    expect(await inspect(facts)).toBe(kind);
  });
});

describe("a lost link", () => {
  it("returns as the outermost one that is missing, and only if its target is there", async () => {
    const { root, sh } = setUp();
    const outer = { path: join(root, "home/app"), target: join(root, "saved") };
    const inner = { path: join(root, "home/app/sub"), target: join(root, "saved/sub") };
    const links = { [inner.path]: inner.target, [outer.path]: outer.target };
    expect(await chooseLink(inner.path, links)).toEqual(outer);

    sh("mkdir -p home/app/sub; touch home/app/sub/.gitkeep");
    expect(await chooseLink(inner.path, links)).toEqual(inner);
    const kept = await createLink(inner, undefined);
    expect(sh(`ls home/app/sub/; ls -A ${kept}`)).toBe("b\n.gitkeep\n");

    sh("rm -r home saved");
    expect(await chooseLink(inner.path, links)).toBeUndefined();
  });
});
