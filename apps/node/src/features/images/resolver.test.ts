import { splitPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../test/support/image-state.js";
import { JobError } from "../../job-error.js";
import { resolveUnit } from "../../state/units/unit-resolver.js";
import { pinnedImages } from "./pins.js";
import { ImageResolver } from "./resolver.js";

const WEB = "r.test/web:latest";
const [OLD, NEW] = [digestOf("1"), digestOf("2")];
const image = (digest, platforms = ["linux/amd64"]) => ({ digest, platforms, size: 1 });
const down = () => Promise.reject(new JobError("unavailable", "the registry is down"));

async function setUp(answer) {
  const state = await startImageState("m1");
  const asked = [];
  const askRegistry = async (reference, signal) => {
    asked.push(reference);
    return answer(reference, signal);
  };
  const resolver = new ImageResolver({ ...state, askRegistry, timeoutMs: 20 });
  const warnings = [];
  const resolve = (content, name = "web.service") =>
    resolveUnit([(request) => resolver.resolve(request)], name, content, (line) =>
      warnings.push(line),
    );
  return { ...state, asked, warnings, resolve };
}
const file = (lines = "", name = WEB) => `[Container]\nImage=${name}\n${lines}`;

it.each([
  ["", "explicit", "up", OLD],
  ["", "cached", "up", NEW],
  ["", "cached", "down", OLD],
  ["", "no", "up", NEW],
  ["", "no", "down", /cannot resolve Image=r.test\/web:latest: the registry is down/],
  ["Pull=missing", "cached", "up", OLD],
  ["Pull=newer", "explicit", "up", NEW],
  ["Pull=newer", "explicit", "down", OLD],
  ["Pull=always", "explicit", "up", NEW],
  ["Pull=always", "explicit", "down", /is down/],
  ["Pull=never", "cached", "up", OLD],
  ["Pull=never", "no", "up", /Pull=never is set/],
])("resolves %j with %s tag and the registry %s", async (line, tag, registry, expected) => {
  const { writer, resolve } = await setUp(registry === "up" ? () => image(NEW) : down);
  if (tag !== "no") await writer.add(image(OLD), [WEB], tag === "cached");
  if (expected instanceof RegExp) await expect(resolve(file(line))).rejects.toThrow(expected);
  else expect(pinnedImages(await resolve(file(line))).get(WEB)).toBe(expected);
});

it("fails if the registry refuses the login, and warns of any other failure", async () => {
  let code = "unauthorized";
  const { writer, resolve, warnings } = await setUp(() => Promise.reject(new JobError(code, code)));
  await writer.add(image(OLD), [WEB, "docker.io/library/own:latest"], true);
  for (const line of ["", "Pull=newer"]) {
    await expect(resolve(file(line))).rejects.toMatchObject({
      hint: expect.stringContaining("flotilla image login r.test"),
    });
  }
  await resolve(file("Pull=missing"));
  expect(warnings).toEqual([]);
  await resolve(file("Pull=newer", "own"));
  for (code of ["rate-limited", "unavailable", "not-found"]) await resolve(file());
  expect(warnings.map((line) => /may be out of date: (.*)/.exec(line)?.[1])).toEqual([
    ...["unauthorized", "rate-limited", "unavailable", "not-found"],
  ]);
});

it("keeps the pins of a stored file, and drops those of another image", async () => {
  let digest = OLD;
  const { resolve, asked } = await setUp(() => image(digest, ["linux/arm64/v8", "linux/amd64"]));
  const stored = await resolve(file("Pull=always"));
  digest = NEW;
  expect(await resolve(stored)).toBe(stored);
  expect(asked).toEqual([WEB]);
  const edited = await resolve(stored.replace(`Image=${WEB}`, "Image=r.test/db"));
  expect(splitPins(edited).pins).toEqual({
    "image:r.test/db:latest": NEW,
    "architectures:r.test/db:latest": "amd64,arm64",
  });
});

it("pins the image of each instance if Image= depends on it", async () => {
  const { resolve, put } = await setUp((name) => image(digestOf(name.at(-1))));
  for (const n of [1, 2]) await put("unit", `web@${n}.service`, { content: "", hash: "" });
  const template = await resolve(file("", "r.test/web:%i"), "web@.service");
  expect([...pinnedImages(template).values()]).toEqual([OLD, NEW]);
  const third = await resolve(template, "web@3.service");
  expect([...pinnedImages(third)]).toEqual([["r.test/web:3", digestOf("3")]]);
});

it("refuses a foreign platform, a silent registry and a name that depends on the machine", async () => {
  const { resolve, catalog } = await setUp((name, signal) =>
    name === WEB
      ? image(NEW, ["linux/s390x"])
      : new Promise((_, reject) => signal.addEventListener("abort", reject)),
  );
  await expect(resolve(file())).rejects.toThrow(
    "is for linux/s390x, but the cluster has linux/amd64",
  );
  await expect(resolve(file("", "r.test/slow"))).rejects.toThrow("no answer from the registry");
  await expect(resolve(file("", "r.test/web:%H"))).rejects.toMatchObject({
    hint: expect.stringContaining("cannot depend on the machine"),
  });
  await expect(resolve(file("", "localhost/web"))).rejects.toThrow(/does not have it$/);
  expect(catalog.list()).toEqual([]);
});

it("keeps the image of a project that is not deployed yet, after another has taken its tag", async () => {
  const { writer } = await setUp(down);
  for (const digest of [OLD, NEW]) await writer.add(image(digest), []);
  await writer.tagInProject(OLD, WEB, "old");
  await writer.tagInProject(NEW, WEB, "new");
  expect(await writer.removeUnused(OLD)).toBe(false);
});
