import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { withPins } from "@flotilla/client/internal";
import {
  readDeployedFile,
  readUnitFile,
  type UnitArgument,
  unitArgument,
} from "@flotilla/deploy/internal/units";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { expect, it, onTestFinished } from "vitest";
import { contextOf } from "../../test/context.js";
import { putRequest } from "../unit-actions/desire.js";

const modelOf = (name: string, text: string) =>
  loadUnit(name, parseUnitFile(text)).unit ?? expect.unreachable(text);
const SERVICE = "[Service]\nExecStart=/bin/true\n";
const sets = (assignment: string): string => `[Service]\nEnvironment=${assignment}\n`;

/** Writes files and returns a function that names a unit among them. Null is a link to /dev/null. */
function folder(files: Record<string, string | null>): (name: string) => UnitArgument {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-drop-ins-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name);
    mkdirSync(dirname(path), { recursive: true });
    if (text === null) symlinkSync("/dev/null", path);
    else writeFileSync(path, text);
  }
  return (name) => unitArgument(join(directory, name));
}

async function submitted(unit: UnitArgument, stored: Record<string, string> = {}) {
  const { context } = contextOf({
    units: async () => [],
    findUnit: async (name: string) =>
      name in stored ? { name, content: stored[name], desired: "launched" } : undefined,
  });
  const { body, unapplied } = await putRequest(context, unit, "launched", { replace: true });
  const { content = "" } = body;
  return { content, unapplied, model: () => modelOf(unit.name.name, content) };
}

it("applies drop-ins in systemd's order, and leaves out masked and other files", async () => {
  const unit = folder({
    "a-b.service": SERVICE,
    "service.d/10-all.conf": sets("A=all B=all"),
    "service.d/20-own.conf": sets("HIDDEN=1"),
    "service.d/30-masked.conf": sets("MASKED=1"),
    "a-.service.d/15-prefix.conf": sets("B=prefix C=prefix"),
    "a-b.service.d/20-own.conf": `${sets("C=own")}ExecStart=\nExecStart=/bin/false\n`,
    "a-b.service.d/30-masked.conf": null,
    "a-b.service.d/40-old.conf.bak": sets("BACKUP=1"),
  });
  const { service } = (await submitted(unit("a-b"))).model();
  expect(service?.environment).toEqual({ A: "all", B: "prefix", C: "own" });
  expect(service?.execStart.map(({ path }) => path)).toEqual(["/bin/false"]);
});

it("gives the same text in any folder, whatever a file starts or ends with", () => {
  const files = {
    "a.service": `${SERVICE}Environment=A=1 \\`,
    "a.service.d/b.conf": "\uFEFF# comment\r\n[Service]\r\nEnvironment=B=2",
    "a.service.d/c.conf": "",
  };
  const text = readUnitFile(folder(files)("a")) ?? "";
  expect(readUnitFile(folder(files)("a"))).toBe(text);
  expect(text).toContain("\n# a.service.d/b.conf\n");
  expect(modelOf("a.service", text).service?.environment).toEqual({ A: "1", B: "2" });
});

it("applies a container's drop-ins and its service's, without stale pins", () => {
  const unit = folder({
    "web.container": withPins("[Container]\nImage=localhost/old\n", { "image:old": "sha256:1" }),
    "web.container.d/image.conf": "[Container]\nImage=localhost/new\n",
    "web.service.d/env.conf": sets("A=1"),
  });
  const text = readDeployedFile(unit("web")) ?? "";
  const { container, service } = modelOf("web.service", text);
  expect([container?.image, service?.environment]).toEqual(["localhost/new", { A: "1" }]);
  expect(text).not.toContain("Pin=");
});

it("gives an instance the drop-ins of its template and its own", async () => {
  const own = { "web@1.service.d/20.conf": sets("B=one") };
  const unit = folder({
    "web@.service": SERVICE,
    "web@.service.d/10.conf": sets("A=1 B=1"),
    ...own,
  });
  const environmentOf = async (...args: Parameters<typeof submitted>) =>
    (await submitted(...args)).model().service?.environment;
  expect(await environmentOf(unit("web@2"))).toEqual({ A: "1", B: "1" });
  expect(await environmentOf(unit("web@1"))).toEqual({ A: "1", B: "one" });
  expect(await environmentOf(unit("web@1"), { "web@1.service": SERVICE })).toEqual({
    A: "1",
    B: "one",
  });
  const stored = { "web@.service": readUnitFile(unit("web@")) ?? "" };
  expect(await environmentOf(folder(own)("web@1"), stored)).toEqual({ A: "1", B: "one" });
  expect(() => readDeployedFile(unit("web@"))).toThrow("20.conf applies to only one instance");
});

it("reports a drop-in without a unit file", async () => {
  const unit = folder({ "a.service.d/b.conf": sets("B=2") });
  const { unapplied } = await submitted(unit("a"), { "a.service": SERVICE });
  expect(unapplied?.message).toContain("a.service.d/b.conf is not applied");
});

it.each(["\nEnvironment=A=1\n", "[Service]\n[Broken\n"])(
  "reports the line of an error in %j",
  (text) => {
    const unit = folder({ "a.service": SERVICE, "a.service.d/b.conf": text });
    expect(() => readUnitFile(unit("a"))).toThrow(
      expect.objectContaining({
        details: expect.arrayContaining([expect.stringContaining("b.conf:2")]),
      }),
    );
  },
);
