import { appendFileSync, cpSync, existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { isAlive, waitFor } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { RECORD } from "../../../../scripts/test/record.mjs";
import { Checkout } from "./checkout.js";

/** Returns a test file that notes each of its runs. `has` tells its tests about the machine. */
const testFile = (name: string, tests = 'it("passes", () => {});') => `
  import { appendFileSync, existsSync } from "node:fs";
  import { expect, it } from "vitest";
  const has = (flag) => existsSync("../../" + flag);
  appendFileSync("../../ran", "${name} ");
  ${tests}`;

/** Returns the names of the files that have run since the last call. */
function takeRuns({ directory }: Checkout): string[] {
  const file = join(directory, "ran");
  const names = existsSync(file) ? readFileSync(file, "utf8").trim().split(" ") : [];
  rmSync(file, { force: true });
  return names.sort();
}

function recordOf({ directory }: Checkout): string {
  return readFileSync(join(directory, RECORD), "utf8");
}

it("a killed run resumes on another machine, until every file has passed", async () => {
  const files = {
    "packages/a/test/good.full.test.ts": testFile("good"),
    "packages/a/test/ci.integration.test.ts": testFile("ci"),
    "packages/a/test/flaky.test.ts": testFile(
      "flaky",
      'it("needs luck", () => expect(has("luck")).toBe(true));',
    ),
    "packages/a/test/skips.test.ts": testFile(
      "skips",
      'it("passes", () => {}); it.runIf(has("program"))("needs a program", () => {});',
    ),
    "packages/a/test/slow.test.ts": testFile(
      "slow",
      'it("takes long", () => has("luck") || new Promise(() => {}));',
    ),
  };
  const first = Checkout.withScripts(files);
  expect((await first.run("integration")).code).toBe(0);
  const { kill, ended } = first.start("full", "--resume");
  await waitFor("four results", () => recordOf(first).match(/"outcome"/g).length === 4);
  kill();
  await ended;
  expect(takeRuns(first).filter((name) => name === "ci")).toEqual(["ci"]);
  expect(recordOf(first)).not.toContain(first.directory);

  const second = Checkout.withScripts({ ...files, "docs/new.md": "Only prose differs." });
  cpSync(join(first.directory, RECORD), join(second.directory, RECORD));
  appendFileSync(join(second.directory, RECORD), '\n{"path":"packages/a/test/slow.te');
  second.write({ luck: "" });
  const resumed = await second.run("full", "--resume");
  expect(takeRuns(second), resumed.output).toEqual(["flaky", "skips", "slow"]);
  expect(resumed.output).toContain(
    [
      "Passed only on a repeat:",
      "  packages/a/test/flaky.test.ts",
      "Have skipped tests:",
      '  packages/a/test/skips.test.ts: 1, such as "needs a program"',
      "Not every file has passed on this source: 4 passed, 0 failed, 1 with skipped tests, 0 not run",
    ].join("\n"),
  );
  expect(resumed.output).toMatch(/Slowest files.*good\.full\.test\.ts: \d+ s/s);

  second.write({ program: "" });
  for (const expected of [["skips"], []]) {
    const { code, output } = await second.run("full", "--resume");
    expect(output).toContain("Every file has passed on this source: 5 of 5");
    expect([code, takeRuns(second)]).toEqual([0, expected]);
  }
});

it("Ctrl-C also ends a server that a test has started in its own session", async () => {
  const checkout = Checkout.withScripts({
    "packages/a/test/server.full.test.ts": testFile(
      "server",
      `import { spawn } from "node:child_process";
      it("serves", () => {
        const server = spawn("sleep", ["600"], { detached: true, stdio: "ignore" });
        appendFileSync("../../server", server.pid + "\\n");
        return new Promise(() => {});
      });`,
    ),
  });
  const { kill, ended } = checkout.start("full");
  const file = join(checkout.directory, "server");
  const pid = await waitFor("the server", () => Number(readFileSync(file, "utf8")) || undefined);
  expect(isAlive(pid)).toBe(true);

  kill("SIGINT");
  const { code, output } = await ended;
  expect(code, output).toBe(130);
  await waitFor("the server's end", () => !isAlive(pid));
});

it("a file has not passed if it ran in part, or left an unhandled error", async () => {
  const checkout = Checkout.withScripts({
    "packages/a/test/part.test.ts": testFile("part", 'it("one", () => {}); it("two", () => {});'),
    "packages/a/test/hook.test.ts": testFile(
      "hook",
      'it("one", () => {}); (await import("vitest")).afterAll(() => expect.fail());',
    ),
    "packages/a/test/stray.test.ts": testFile(
      "stray",
      'it("one", () => new Promise((done) => { Promise.reject(new Error("stray")); setImmediate(done); }));',
    ),
  });
  const { code, output } = await checkout.run("full", "-t", "one");
  expect(output).toContain("0 passed, 2 failed, 0 with skipped tests, 1 not run");
  expect(code).toBe(1);
});

it("records nothing if the source has changed since the build", async () => {
  const checkout = Checkout.withScripts({ "packages/a/test/a.test.ts": testFile("a") });
  // The programs are installed between the build and the tests.
  checkout.write({ "scripts/install-test-tools.sh": "echo edited >packages/a/source.ts" });
  const { output } = await checkout.run("full");
  expect(output).toContain("the source has changed during this run");
  expect(takeRuns(checkout)).toEqual(["a"]);
  await checkout.run("full", "--resume");
  expect(takeRuns(checkout)).toEqual(["a"]);
});

it("does not count a pass for the source that was edited while the test ran", async () => {
  const edit = 'it("passes", () => appendFileSync("../../packages/a/source.ts", "edited"));';
  const checkout = Checkout.withScripts({
    "packages/a/source.ts": "",
    "packages/a/test/a.test.ts": testFile("a", edit),
  });
  await checkout.run("full");
  checkout.write({ "packages/a/source.ts": "" });
  await checkout.run("full", "--resume");
  expect(takeRuns(checkout)).toEqual(["a", "a"]);
});

it("a shard keeps its files when it resumes", async () => {
  const names = ["a", "b", "c", "d"];
  const entries = names.map((name) => [`packages/a/test/${name}.test.ts`, testFile(name)]);
  const checkout = Checkout.withScripts(Object.fromEntries(entries));
  await checkout.run("full", "test/a.");
  expect(takeRuns(checkout)).toEqual(["a"]);
  await checkout.run("full", "--shard", "1/2", "--resume");
  expect(takeRuns(checkout)).toEqual(["c"]);
});

it("the full depth repeats only the campaigns, and adds the reference tests", async () => {
  const campaign = `// from "@flotilla/test-support/campaign"
    it("gets its settings", () => appendFileSync("../../ran", process.env.TEST_DEPTH + " "));`;
  const checkout = Checkout.withScripts({
    "packages/a/test/plain.test.ts": testFile("plain"),
    "packages/a/test/campaign.full.test.ts": testFile("campaign", campaign),
    "packages/a/test/docker.reference.full.test.ts": testFile("docker"),
  });
  await checkout.run("full");
  expect(takeRuns(checkout)).toEqual(["campaign", "plain", "small"]);
  await checkout.run("full", "--resume", "--depth=full");
  expect(takeRuns(checkout)).toEqual(["campaign", "docker", "full"]);
});

it("test:affected runs the tests of the changed area, and nothing without a change", async () => {
  const checkout = Checkout.withScripts({
    "packages/raft/test/log.full.test.ts": testFile("raft"),
    "packages/cloud/test/pool.full.test.ts": testFile("cloud"),
  });
  expect([(await checkout.run("affected")).code, takeRuns(checkout)]).toEqual([0, []]);
  checkout.write({ "packages/raft/src/log.ts": "" });
  const { code, output } = await checkout.run("affected");
  expect(output).toContain("Every affected file has passed on this source: 1 of 1");
  expect([code, takeRuns(checkout)]).toEqual([0, ["raft"]]);
});
