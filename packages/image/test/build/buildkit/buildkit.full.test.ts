import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { checkContainerSupport } from "@flotilla/container";
import { dockerUnavailable, freePorts, waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { installed, run } from "../../support/host.js";
import { type Build, useBuilders } from "./builders.js";
import { type Case, DIFFERENT, ONLY, REFUSED, SAME } from "./cases.js";
import { BASE_CONTEXT, BASES, CONTEXT } from "./context.js";
import { generate } from "./generate.js";

const FIRST_SEED = Number(process.env["SEED"] ?? 1);
const SEEDS = Array.from({ length: 16 }, (_, index) => FIRST_SEED + index);

const { available } = await checkContainerSupport();
const hasPrograms = available && installed("busybox", "setfattr", "bzip2", "zstd");

describe.skipIf(dockerUnavailable() ?? !hasPrograms)("compared with BuildKit", () => {
  const { directoryOf, withBoth, host } = useBuilders();
  const servers: ChildProcess[] = [];
  let context: string;
  let url: string;

  function inputOf(given: Case): Build {
    const text = JSON.stringify(typeof given === "string" ? { dockerfile: given } : given);
    const input = JSON.parse(text.replaceAll("$URL", url).replaceAll("$OTHER", `${context}/dir`));
    const from = /^from /im.test(input.dockerfile) ? "" : "FROM localhost/base\n";
    return { ...input, context, dockerfile: from + input.dockerfile };
  }

  /** A first build may reuse steps of other tests, so only a rebuild compares the steps that ran. */
  async function expectSame(input: Build, { isRebuild = false } = {}) {
    const { buildKit, flotilla } = await withBoth(input);
    const ignored = isRebuild ? {} : { ran: [] };
    expect(buildKit, input.dockerfile).not.toHaveProperty("error");
    expect(flotilla, input.dockerfile).not.toHaveProperty("error");
    expect({ ...flotilla, ...ignored }, input.dockerfile).toEqual({ ...buildKit, ...ignored });
  }

  beforeAll(async () => {
    context = directoryOf({}, CONTEXT);
    const address = `127.0.0.1:${(await freePorts(1))[0]}`;
    url = `http://${address}`;
    // Each builder downloads from the loopback interface of its own network namespace.
    for (const enter of [["env"], host().enter]) {
      const [program = "", ...args] = [...enter, "busybox"];
      servers.push(spawn(program, [...args, "httpd", "-f", "-p", address, "-h", context]));
      const probe = [...args, "wget", "-Y", "off", "-qO-", `${url}/a.txt`];
      await waitFor("the web server", () => run(program, probe));
    }
    const base = directoryOf({}, BASE_CONTEXT);
    for (const [tag, dockerfile] of Object.entries(BASES)) {
      await expectSame({ dockerfile, context: base, tag });
    }
  });
  afterAll(() => {
    for (const server of servers) server.kill();
  });

  test.each(Object.entries(SAME))("%s", (_, given) => expectSame(inputOf(given)));

  test.each(Object.entries(REFUSED))("both refuse %s", async (_, given) => {
    const refused = { error: expect.any(String) };
    expect(await withBoth(inputOf(given))).toEqual({ buildKit: refused, flotilla: refused });
  });

  test.each(Object.entries(ONLY))("they differ in %s", async (_, [builder, given]) => {
    const outcomes = Object.entries(await withBoth(inputOf(given)));
    expect(outcomes.flatMap(([name, each]) => ("error" in each ? [] : name))).toEqual([builder]);
  });

  test.each(Object.entries(DIFFERENT))("their files differ in %s", async (_, [paths, given]) => {
    const outcomes = Object.values(await withBoth(inputOf(given)));
    const [first, second] = outcomes.map((each) =>
      "files" in each ? each.files : expect.fail(each.error),
    );
    const all = Object.keys({ ...first, ...second });
    expect(all.filter((path) => first![path] !== second![path])).toEqual(paths);
  });

  test.each(SEEDS)("a generated Dockerfile and a change to it, SEED=%i", async (seed) => {
    const { dockerfile, change } = await generate(seed);
    const copy = directoryOf({}, `cp -a ${context}/. .`);
    await expectSame({ dockerfile, context: copy });
    execFileSync("sh", ["-ec", change.script], { cwd: copy });
    await expectSame({ dockerfile, context: copy, args: change.args }, { isRebuild: true });
  });
});
