import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { loadConfig } from "./load-config.js";

const directory = mkdtempSync(join(tmpdir(), "flotilla-config-file-"));
afterAll(() => rmSync(directory, { recursive: true }));

function load(name: string, content: string | Buffer) {
  const file = join(directory, name);
  writeFileSync(file, content);
  return loadConfig({ flags: {}, environment: {}, file });
}

describe.each([
  ["config.json", '// rack 7\n{\n"metadata": "town=Köln"\n}\n'],
  ["fleet.conf", "# rack 7\nmetadata=town=Köln\n"],
])("%s", (name, text) => {
  it.each([
    ["CRLF", text.replaceAll("\n", "\r\n")],
    ["CR", text.replaceAll("\n", "\r")],
    ["a byte order mark", `\ufeff${text}`],
  ])("may be saved with %s", (_, content) => {
    expect(load(name, content).metadata).toEqual({ town: "Köln" });
  });

  it("is refused if it is not UTF-8, or is too large", () => {
    expect(() => load(name, Buffer.from(`\ufeff${text}`, "utf16le"))).toThrow(
      `${name}: the file is not UTF-8 text (line 1); save the file as UTF-8`,
    );
    expect(() => load(name, Buffer.from(text, "latin1"))).toThrow("is not UTF-8 text");
    expect(() => load(name, text + " ".repeat(2 ** 20))).toThrow("larger than 1 MiB");
  });
});

it("JSON may have comments, trailing commas, lists and null", () => {
  const text = `/* "n0" */ {
    "data-dir": "/srv//a,]#/*b*/", // it's "here"
    # the list
    "metadata": ["a=1", "b=2",],
    "domain": null,
  }`;
  expect(load("config.json", text)).toMatchObject({
    "data-dir": "/srv//a,]#/*b*/",
    metadata: { a: "1", b: "2" },
    domain: "flotilla.local",
    store: "embedded",
  });
});

it.each([
  ["config.json", "", "has no settings"],
  ["fleet.json", "\ufeff \n", "has no settings"],
  ["flotilla.conf", "# later\n", "has no settings"],
  ["config.json", '[{"name": "n1"}]', "expected a JSON object"],
])("%s with %j does not select fleet's etcd", (name, text, message) => {
  expect(() => load(name, text)).toThrow(message);
});

it("a fleet.conf is recognized by its name or by a setting", () => {
  expect(load("fleet.conf", "# all defaults\n").store).toBe("etcd://127.0.0.1:2379");
  expect(load("machine.ini", "verbosity=0\n").store).toBe("etcd://127.0.0.1:2379");
});

it("names the line of a syntax error", () => {
  const text = '/*\n*/\n{"name": "n1"\n"engine": true}';
  expect(() => load("config.json", text)).toThrow("config.json:4: ");
});

it.each([
  ["an object", '{"path": "/srv"}'],
  ["deep lists", "[".repeat(100_000) + "]".repeat(100_000)],
])("refuses %s as a value", (_, value) => {
  expect(() => load("config.json", `{"data-dir": ${value}}`)).toThrow(
    "data-dir is nested too deeply: the limit is",
  );
});
