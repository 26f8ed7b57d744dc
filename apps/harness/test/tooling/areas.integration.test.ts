// Keeps the map of `npm run test:affected` complete. If a test here fails, edit scripts/test/areas.mjs.
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import {
  affectedBy,
  areasOf,
  changedFiles,
  entryOf,
  testsOfArea,
} from "../../../../scripts/test/affected.mjs";
import { AREAS } from "../../../../scripts/test/areas.mjs";
import { listTests } from "../../../../scripts/test/selection.mjs";
import { tierOf } from "../../../../scripts/test/tiers.mjs";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { Checkout } from "./checkout.js";

/** Each folder in one of these is a part of its own, which an area must name. */
const PARENTS = [
  "apps",
  "packages",
  "apps/node/src",
  "apps/node/src/features",
  "apps/cli/src",
  "apps/cli/src/commands",
  "apps/harness/src",
];

const TESTS: string[] = listTests([]).paths;
const TESTS_BY_AREA = new Map(Object.keys(AREAS).map((name) => [name, testsOfArea(name, TESTS)]));
const isLong = (path: string) => ["cluster", "full"].includes(tierOf(path));

function foldersIn(parent: string): string[] {
  const entries = readdirSync(join(REPOSITORY, parent), { withFileTypes: true });
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => `${parent}/${name}`);
}

/** Returns the text of each guarantee, and the test files that its row names. */
function readGuarantees() {
  const page = readFileSync(join(REPOSITORY, "apps/harness/docs/guarantee-tests.md"), "utf8");
  const rows = page.split("\n").filter((line) => line.startsWith("| ") && line.includes("`"));
  return rows.map((row) => {
    const [, text, ...cells] = row.split(/(?<!\\)\|/);
    const words = cells.join(" ").match(/[\w./-]+/g) ?? [];
    // A path is relative to the harness, to the root, or to a workspace that the row names.
    const homes = ["apps/harness", ".", ...words, ...words.map((word) => `packages/${word}`)];
    const names = words.filter((word) => /(^|\/)(src|test)\//.test(word));
    return { text: text.trim(), named: names.map((name) => ({ name, tests: find(name, homes) })) };
  });
}

function find(name: string, homes: string[]): string[] {
  const paths = homes.map((home) => join(home, name));
  return TESTS.filter((test) => paths.some((path) => test === path || test.startsWith(`${path}/`)));
}

describe("the map of areas", () => {
  it("names every package, feature and source folder", () => {
    const folders = PARENTS.flatMap(foldersIn).filter((folder) => !PARENTS.includes(folder));
    // A shorter entry, such as apps/node, is only for the loose files.
    const isNamed = (folder: string) => dirname(entryOf(`${folder}/`) ?? "") === dirname(folder);
    expect(folders.filter((folder) => !isNamed(folder))).toEqual([]);
  });

  it("has every test file in an area", () => {
    const mapped = new Set([...TESTS_BY_AREA.values()].flat());
    expect(TESTS.filter((test) => !mapped.has(test))).toEqual([]);
  });

  it("has no entry that matches nothing", () => {
    const exists = (entry: string) =>
      entry.endsWith("/")
        ? existsSync(join(REPOSITORY, entry))
        : readdirSync(join(REPOSITORY, dirname(entry))).some((name) =>
            name.startsWith(basename(entry)),
          );
    const areas = Object.values(AREAS);
    const sources = areas.flatMap((area) => area.sources.flat());
    const listed = areas.flatMap((area) => area.tests.flat());
    expect(sources.filter((entry) => !exists(entry))).toEqual([]);
    expect(listed.filter((entry) => !TESTS.some((test) => test.startsWith(entry)))).toEqual([]);
  });

  it("finds the tests that each guarantee names", () => {
    const guarantees = readGuarantees();
    expect(guarantees.length).toBeGreaterThan(100);
    const named = guarantees.flatMap((guarantee) => guarantee.named);
    const isRunHere = ({ name }) => !name.endsWith(".vm.test.ts");
    expect(named.filter(isRunHere).filter(({ tests }) => tests.length === 0)).toEqual([]);
  });

  it("runs a long test of a guarantee after a change of the code beside its short tests", () => {
    const gaps = readGuarantees().flatMap(({ text, named }) => {
      const tests = named.flatMap((one) => one.tests);
      const long = tests.filter(isLong);
      const code = tests.filter((test) => test.includes("/src/")).map((test) => dirname(test));
      const areas = new Set(code.flatMap((folder) => areasOf(`${folder}/index.ts`)));
      const runsOne = (area) => long.some((test) => TESTS_BY_AREA.get(area).includes(test));
      const lacking = long.length === 0 ? [] : [...areas].filter((area) => !runsOne(area));
      return lacking.map((area) => `the area "${area}" lacks ${long[0]}, for: ${text}`);
    });
    expect(gaps).toEqual([]);
  });
});

describe("a change", () => {
  const affected = (path: string) =>
    affectedBy([path], TESTS).paths.map((test) => test.replace("apps/harness/test/", ""));

  it("of a feature affects its own tests of all tiers, and not another's", () => {
    const tests = affected("apps/node/src/features/backups/new/file.ts");
    expect(tests).toContain("backups/disaster.full.test.ts");
    expect(tests).toContain("apps/node/src/features/backups/retention.test.ts");
    expect(tests.filter((test) => /^pools\/|features\/pools\/|\.reference\./.test(test))).toEqual(
      [],
    );
  });

  it.each(["compose", "deploy"])("of the package %s affects the move, which uses it", (name) => {
    const tests = affected(`packages/${name}/src/index.ts`);
    expect(tests).toContain("migrate/histories.full.test.ts");
    expect(tests).toContain("compatibility/moved-server-upgrade.full.test.ts");
  });

  it.each([
    ["CHANGELOG.md", []],
    ["packages/raft/README.md", []],
    ["apps/harness/test/deleted.full.test.ts", []],
    ["apps/harness/test/vm/guest-engine.ts", []],
    ["apps/harness/test/join.full.test.ts", ["join.full.test.ts"]],
    [
      "apps/harness/test/comparison/compare.ts",
      ["comparison/seeds.full.test.ts", "migrate/histories.full.test.ts"],
    ],
    [
      "apps/harness/test/compose/versus-docker/observed/new.json",
      [
        "compose/versus-docker/docker.reference.full.test.ts",
        "compose/versus-docker/versus-docker.full.test.ts",
      ],
    ],
  ])("of %s affects %j", (path, tests) => {
    expect(affected(path)).toEqual(tests);
  });

  it("counts from the common ancestor with main, committed or not", () => {
    const checkout = new Checkout({ "a/moved": "1", "a/edited": "2", "a/same": "3" });
    checkout.git("branch", "topic");
    checkout.write({ "a/only-on-main": "4" });
    checkout.commit();
    checkout.git("switch", "--quiet", "topic");
    checkout.git("mv", "a/moved", "a/renamed");
    checkout.commit();
    checkout.write({ "a/edited": "5", "a/untracked": "6" });

    const since = (base?: string) => changedFiles(base, checkout.directory);
    expect(since()).toEqual(["a/edited", "a/moved", "a/renamed", "a/untracked"]);
    expect(since("HEAD")).toEqual(["a/edited", "a/untracked"]);
    expect(since("no-such-branch")).toBeUndefined();
  });
});
