import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { namesIn } from "./file-names.js";
import { copyFiles } from "./files.js";
import { InPlace } from "./in-place.js";

const STAGED = "data.flotilla-rollback-id";

function setUp() {
  const root = mkdtempSync(join(tmpdir(), "flotilla-in-place-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (script: string) =>
    execFileSync("sh", ["-ec", script], { cwd: root, encoding: "utf8" });
  sh(`mkdir -p data/sub kept/sub outside; chmod 710 kept; echo safe >outside/file
    echo new | tee data/both data/.added data/sub/added; ln -s ../outside data/link
    echo old | tee kept/both kept/content kept/sub/file; ln -s both kept/link`);
  const list = (name: string) =>
    sh(`cd ${name}; find . -printf '%p %m %y %l\\n' | sort; grep -r . | sort`);
  const at = (name: string, more = {}) => {
    const options = { path: join(root, name), ...more };
    return new InPlace(options, "id", new AbortController().signal);
  };
  const kept = (isFile = false) => ({ isFile, fill: async (to) => void sh(`cp -aT kept ${to}`) });
  return { root, sh, list, at, kept };
}

it.for([
  ["it began", ":"],
  ["it had deleted some files", "rm -r data/sub"],
  ["an earlier release had staged them inside", `mv ${STAGED} data/.flotilla-rollback-id`],
  [
    "it had linked a new file",
    `rm -r data/* data/.added; mv ${STAGED} ${STAGED}.moving; ln ${STAGED}.moving/both data`,
  ],
  [
    "it had moved some files",
    `rm -r data/* data/.added; mv ${STAGED} ${STAGED}.moving; mv ${STAGED}.moving/sub data`,
  ],
])("replaces a directory's files after a crash when %s", { timeout: 60_000 }, async ([, crash]) => {
  const { root, sh, list, at, kept } = setUp();
  const { ino } = statSync(join(root, "data"));
  await at("data").stage(kept());
  sh(crash);
  await at("data").install();
  await at("data").install();
  sh("rm -rf data/.before-restore-id");
  expect(list("data")).toBe(list("kept"));
  expect([statSync(join(root, "data")).ino, sh("cat outside/file")]).toEqual([ino, "safe\n"]);
});

it("drops staged files, and replaces a single file", { timeout: 60_000 }, async () => {
  const { sh, list, at, kept } = setUp();
  const before = list("data");
  await at("data").stage(kept());
  await at("data").drop();
  expect(list("data")).toBe(before);
  await at("data/both").stage(kept(true));
  await at("data/both").install();
  expect(sh("cat data/both; ls data")).toBe("old\nboth\nboth.before-restore-id\nlink\nsub\n");
});

it.for([
  ["it began", ":"],
  [
    "it had put some files aside",
    "mkdir data.before-restore-id; mv data/sub data.before-restore-id",
  ],
])("keeps the earlier files after a crash when %s", { timeout: 60_000 }, async ([, crash]) => {
  const { root, sh, list, at, kept } = setUp();
  const [before, { ino }] = [list("data"), statSync(join(root, "data"))];
  const place = at("data");
  await place.stage(kept());
  expect(list("data")).toBe(before);
  sh(crash);
  await place.install();
  expect(await place.install()).toEqual([join(root, "data.before-restore-id")]);
  expect([list("data"), list("data.before-restore-id")]).toEqual([list("kept"), before]);
  expect(statSync(join(root, "data")).ino).toBe(ino);
});

it("creates a missing path, and spares a repository inside one", { timeout: 60_000 }, async () => {
  const { root, sh, list, at, kept } = setUp();
  const missing = at("gone/data");
  await missing.stage(kept());
  expect([await missing.install(), list("gone/data")]).toEqual([[], list("kept")]);
  sh("mkdir data/sub/repository; echo pack >data/sub/repository/pack");
  const place = at("data", { spared: [join(root, "data/sub/repository")] });
  await place.stage(kept());
  await place.install();
  expect(sh("cd data/sub; cat repository/pack file .before-restore-id/added")).toBe(
    "pack\nold\nnew\n",
  );
});

/** A Latin-1 name, as on an old file server, of a directory on both sides, and of a file on each. */
const LATIN_1 = `e=$(printf '\\351'); mkdir "data/caf$e" "kept/caf$e"
  echo new | tee "data/caf$e/$e" "data/new$e"; echo old | tee "kept/caf$e/$e" "kept/old$e" kept/é😀`;

it("replaces files whose names are not UTF-8", { timeout: 60_000 }, async () => {
  const { root, sh, at, kept } = setUp();
  sh(`${LATIN_1}; cp -a data before`);
  const place = at("data");
  await place.stage(kept());
  await place.install();
  sh("diff -r --no-dereference kept data");
  sh("diff -r --no-dereference before data.before-restore-id");
  expect(await place.dropSpare(join(root, "before"))).toEqual([]);
});

it("copies a file whose name is not UTF-8, as for another mount", async () => {
  const { root, sh } = setUp();
  sh(LATIN_1);
  const name = (await namesIn(join(root, "kept"))).find((one) => one.startsWith("old"));
  await copyFiles(join(root, "kept", name), join(root, "outside", name), AbortSignal.any([]));
  expect(sh(`cat "outside/old$(printf '\\351')"`)).toBe("old\n");
});

it("replaces only some paths, and lets the innermost choice decide", {
  timeout: 60_000,
}, async () => {
  const { root, sh, at, kept } = setUp();
  const inData = (...names: string[]) => names.map((name) => join(root, "data", name));
  sh("mkdir data/sub/in kept/sub/in; echo new >data/sub/in/file; echo old >kept/sub/in/file");
  const replace = async (options: object) => {
    await at("data", options).stage(kept());
    await at("data", options).install();
    sh("find . -name '*.before-restore-id' -prune -exec rm -r {} +");
    return sh("cd data; stat -c %a .; grep -r . | sort").trim().split("\n");
  };
  const mode = sh("stat -c %a data").trim();
  expect(await replace({ only: inData("both") })).toEqual([
    mode,
    ".added:new",
    "both:old",
    "sub/added:new",
    "sub/in/file:new",
  ]);
  expect(await replace({ only: inData("", "sub/in"), spared: inData("sub") })).toEqual([
    "710",
    "both:old",
    "content:old",
    "sub/added:new",
    "sub/in/file:old",
  ]);
});

it.for([
  ["it began", ":"],
  ["it had begun to copy the file", ": >data/both.before-restore-id.draft"],
  ["it had truncated the file", "cp data/both data/both.before-restore-id; : >data/both"],
])(
  "keeps a single file's inode and its earlier content after a crash when %s",
  { timeout: 60_000 },
  async ([, crash]) => {
    const { sh, at, kept } = setUp();
    sh("ln data/both second-name; chmod 640 kept/content");
    const place = at("data/both");
    await place.stage(kept(true));
    sh(crash);
    await place.install();
    const copies = await place.install();
    expect(sh("cat second-name; stat -c '%a %h' data/both")).toBe("old\n640 2\n");
    expect(copies.map((path) => sh(`cat ${path}`))).toEqual(["new\n"]);
  },
);

it("keeps no copy of an equal file, or of an empty directory in its place", {
  timeout: 60_000,
}, async () => {
  const { sh, at, kept } = setUp();
  sh("echo old >equal; mkdir empty");
  for (const name of ["equal", "empty"]) {
    const place = at(name);
    await place.stage(kept(true));
    expect([await place.install(), sh(`cat ${name}`)]).toEqual([[], "old\n"]);
  }
});
