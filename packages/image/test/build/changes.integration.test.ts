import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, test } from "vitest";
import { packChanges } from "../../src/build/context/index.js";
import { pruneBuildCache, type UploadedContext } from "../../src/build/index.js";
import { useBuilder } from "./support.js";

describe.skipIf(!canMount)("an upload of changes", () => {
  const builder = useBuilder();
  const content = "FROM scratch\nCOPY . /\nCOPY --from=extra . /extra";
  const findBuilt = async () => undefined;

  function project() {
    const files = { a: "1", "d/b": "2", "d/e/c": "3", f: "4" };
    const directory = builder.directoryOf(files, "chmod 700 d; ln -s d link; mkfifo pipe");
    const contexts = { extra: builder.directoryOf({ x: "5" }) };
    let previous: UploadedContext | undefined;
    /** Builds as if all files were old, unless `nowMs` is given. */
    async function upload(options = {}, nowMs = Date.now() + 60_000) {
      const source = { directory, contexts, dockerfile: { content } };
      const { contextCache, tar, uploaded } = await packChanges(source, previous, nowMs);
      const input = await buffer(tar);
      const names = execFileSync("tar", ["t"], { input, encoding: "utf8" }).trim().split("\n");
      const context = Readable.from([input]);
      const settings = { context, contexts, contextCache, dockerfile: undefined, findBuilt };
      const { key } = await builder.build(content, { ...settings, ...options });
      previous = uploaded ?? previous;
      return { key, sent: names.filter((name) => !/^\.flotilla-|\/$/.test(name)) };
    }
    const change = (script: string) =>
      execFileSync("sh", ["-ec", script, contexts.extra], { cwd: directory });
    const whole = () => builder.build(content, { context: directory, contexts, findBuilt });
    return { upload, change, whole };
  }

  test("has only the changed files, and gives the build the same inputs as the directory", async () => {
    const { upload, change, whole } = project();
    await upload();
    for (const [script, sent] of [
      [":", []],
      ["touch -r d/b .time; printf 9 >d/b; touch -r .time d/b; rm .time", ["d/b"]],
      ["chmod 600 a; rm d/e/c", ["a"]],
      ["rm -r d/e f; mkdir f; echo >f/g; echo >d/e", ["d/e", "f/g"]],
      ["rm link; mkdir link; echo >link/b; rm -r f; ln -s d f", ["f", "link/b"]],
      ['echo d >.dockerignore; mv "$0/x" "$0/y"', [".dockerignore"]],
      ["rm .dockerignore", ["d/b", "d/e"]],
    ]) {
      change(script);
      expect(await upload(), script).toEqual({ key: (await whole()).key, sent });
    }
  });

  async function buildUsed(directory: string, dockerfile: string) {
    const source = { directory, dockerfile: { content: dockerfile }, onlyUsed: true };
    const { contextCache, tar } = await packChanges(source, undefined);
    const input = await buffer(tar);
    const names = execFileSync("tar", ["t"], { input, encoding: "utf8" }).trim().split("\n");
    const settings = { context: Readable.from([input]), contextCache, dockerfile: undefined };
    const { key } = await builder.build(dockerfile, { ...settings, findBuilt });
    return { key, sent: names.filter((name) => !/^\.flotilla-|\/$/.test(name)) };
  }

  test.for([
    ["COPY run.sh /", ["run.sh"]],
    ["COPY p*.json ./src/ /app/", ["p.json", "src/a", "src/lib/b"]],
    ["COPY link/b /", ["link", "src/lib/b"]],
    ["ARG PART=lib\nCOPY src/$PART /", ["src/a", "src/lib/b"]],
    ["COPY --parents src/**/b /", ["src/a", "src/lib/b"]],
  ])("has only what this can read: %s", async ([instructions, sent]) => {
    const files = { "run.sh": "1", "p.json": "2", "src/a": "3", "src/lib/b": "4", "db/rows": "5" };
    const directory = builder.directoryOf(files, "ln -s src/lib link");
    const dockerfile = `FROM scratch\n${instructions}`;
    const used = await buildUsed(directory, dockerfile);
    const whole = await builder.build(dockerfile, { context: directory, findBuilt });
    expect(used.key).toBe(whole.key);
    expect(sent).toEqual(expect.arrayContaining(used.sent));
  });

  test("refuses a partial context if an ONBUILD trigger reads it", async () => {
    const dockerfile = "FROM scratch AS base\nONBUILD COPY . /app\nFROM base\nCOPY a /";
    const building = buildUsed(builder.directoryOf({ a: "1", b: "2" }), dockerfile);
    await expect(building).rejects.toMatchObject({ code: "context-incomplete" });
  });

  test("repeats a file that could have changed within the same tick of the clock", async () => {
    const { upload } = project();
    const { sent } = await upload({}, 0);
    expect((await upload({}, 0)).sent).toEqual(sent);
    expect((await upload()).sent).toEqual(sent);
    expect((await upload()).sent).toEqual([]);
  });

  test("finds no context of another scope, nor a pruned one", async () => {
    const { upload, change } = project();
    const missing = { code: "context-not-cached" };
    await upload({ cacheScope: "shop" });
    change("echo >a");
    await expect(upload({ cacheScope: "blog" })).rejects.toMatchObject(missing);
    await expect(upload()).rejects.toMatchObject(missing);
    expect((await upload({ cacheScope: "shop" })).sent).toEqual(["a"]);
    await pruneBuildCache(builder.store(), { all: true });
    expect(readdirSync(join(builder.store().directory, "build/contexts"))).toEqual([]);
    await expect(upload({ cacheScope: "shop" })).rejects.toMatchObject(missing);
  });
});
