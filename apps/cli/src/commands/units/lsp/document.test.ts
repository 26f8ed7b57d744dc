import { expect, it } from "vitest";
import { UnitDocument } from "./document.js";

const TWICE = "[Service]\nExecStart=/bin/a\nExecStart=/bin/b\n";

it.each([
  ["service.d/10-all.conf", "[Service]\nNice=1\n", []],
  ["web.service.d/10-more.conf", TWICE, []],
  ["web.container.d/10-more.conf", "[Container]\nPull=always\n", []],
  ["web.service.d/10-more.conf", "[Service]\nNice=high\n", ["bad-value"]],
  ["web.service", TWICE, ["multiple-exec-start"]],
])("lints %s according to its file type: %j", (path, text, codes) => {
  const document = new UnitDocument(`file:///etc/systemd/system/${path}`, text);
  expect(document.diagnostics().map(({ code }) => code)).toEqual(codes);
});

it("lints a unit with its drop-ins, using the editor's text for open ones", () => {
  const codes = (web: string, more: string) => {
    const unit = new UnitDocument("file:///nowhere/web.service", web);
    const dropIn = new UnitDocument("file:///nowhere/web.service.d/more.conf", more);
    const open = [unit, dropIn];
    return open.map((one) => one.diagnostics(open).map(({ code }) => code));
  };
  const start = "[Service]\nExecStart=/bin/a\n";
  expect(codes(start, start)).toEqual([[], ["multiple-exec-start"]]);
  expect(codes("[Service]\n", start)).toEqual([[], []]);
  expect(codes("[Service]\n", "[Service]\nNice=1\n")).toEqual([["missing-exec-start"], []]);
});

it("infers an untitled file's type from its sections", () => {
  const codes = (text: string, uri = "untitled:Untitled-1") => {
    const document = new UnitDocument(uri, text);
    return [document.name, ...document.diagnostics().map(({ code }) => code)];
  };
  expect(codes("[Service]\nNice=high\n")).toEqual(["untitled.service", "bad-value"]);
  expect(codes("[Unit]\n[Timer]\nOnCalendar=daily\n")).toEqual(["untitled.timer"]);
  expect(codes("[Service]\nRestart=no\n[Container]\n")).toEqual(["untitled.container"]);
  expect(codes("")).toEqual(["untitled.service"]);
  expect(codes("[Service]\n", "untitled:web.service")).toEqual([
    "web.service",
    "missing-exec-start",
  ]);
  expect(codes("[Service]\n", "file:///nowhere/web")).toContain("invalid-name");
});

it("lints a Quadlet file together with its drop-ins", () => {
  const codes = (web: string, more: string) => {
    const file = new UnitDocument("file:///nowhere/web.container", web);
    const dropIn = new UnitDocument("file:///nowhere/web.container.d/more.conf", more);
    const open = [file, dropIn];
    return open.map((one) => one.diagnostics(open).map(({ code }) => code));
  };
  const image = "[Container]\nImage=quay.io/a/b\n";
  expect(codes("[Container]\n", image)).toEqual([[], []]);
  expect(codes(image, "[Container]\nRootfs=/a\n")).toEqual([[], ["conflicting-settings"]]);
  expect(codes(image, "[Container]\nPul=never\n")).toEqual([[], ["unknown-key"]]);
});

it("reports a cycle in each unit that is part of it", () => {
  const unit = (name: string, after: string) =>
    new UnitDocument(`file:///nowhere/${name}`, `[Unit]\nAfter=${after}\n`);
  const open = [
    unit("a.target", "b.target"),
    unit("b.target", "a.target"),
    unit("c.target", "a.target"),
  ];
  const reported = open.map((one) =>
    one.diagnostics(open).map(({ code, span }) => [code, span.start.line]),
  );
  expect(reported).toEqual([[["ordering-cycle", 2]], [["ordering-cycle", 2]], []]);
});

it("finds references to a unit by any of its names, including in drop-ins", () => {
  const at = "/nowhere/systemd";
  const open = Object.entries({
    "db.service": "[Service]\nExecStart=/bin/a\n",
    "web@.service": "[Unit]\nAfter=db.service\n",
    "web@.service.d/more.conf": "[Unit]\nWants=db.service web@%i.socket\n",
    "all.target": "[Unit]\nDescription=db.service\nWants=web@1.service web@2.service\n",
  }).map(([name, text]) => new UnitDocument(`file://${at}/${name}`, text));
  const found = (unit: string) =>
    open[0]!.references(unit, open).map(({ path, span: { start } }) => {
      return `${path.slice(at.length + 1)}:${start.line}:${start.column}`;
    });
  expect(found("db.service").sort()).toEqual(["web@.service.d/more.conf:2:7", "web@.service:2:7"]);
  expect(found("web@.service")).toEqual(["all.target:3:7", "all.target:3:21"]);
  expect(found("web@2.service")).toEqual(["all.target:3:21"]);
});
