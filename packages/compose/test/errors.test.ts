// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose syntax.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { ComposeError, formatProject, LIMITS, loadProject } from "../src/index.js";
import { generate } from "./conformance/generate.js";
import { type Files, load, refusal, writeFiles } from "./support/files.js";

/** A file whose line 4 starts with `lines`. */
const web = (lines: string, rest = "") => `services:\n  web:\n    image: a\n    ${lines}\n${rest}`;

describe("an error names the file, the line and a fix", () => {
  it.each<[string, string, string]>([
    ["enviroment: {}", 'unknown key "enviroment" in services.web', 'did you mean "environment"?'],
    ["deploy: {replica: 2}", 'unknown key "replica" in services.web.deploy', '"replicas"'],
    ["image: b", 'key "image" is already defined on line 3', "remove one"],
    ["user: 1000", "services.web.user must be a string, not a number", "quotes"],
    ["environment:", "services.web.environment has no value", "remove it"],
    ["environment: [A: b]", "environment[0] must be a string, not a mapping", '"- "'],
    ["ports: 80", "ports must be a list", '"- "'],
    ['ports: ["80:99999"]', 'ports[0]: invalid port "80:99999"', "8080:80"],
    ['ports: ["1-2:1-3"]', "ranges differ", "8080:80"],
    ['volumes: ["${NONE}:/a"]', "a part is empty", "variables"],
    ["volumes: [data:/a]", 'uses undefined volume "data"', '"./"'],
    ["networks: [back]", 'uses undefined network "back"', "top-level"],
    ["secrets: [constructor]", 'uses undefined secret "constructor"', "top-level"],
    ["depends_on: [wob]", 'depends on undefined service "wob"', '"web"'],
    ["links: [web]", "cycle: web -> web", "links"],
    ["depends_on: {web: {condition: service_helthy}}", "cannot be", '"service_healthy"'],
    ["stop_grace_period: 10", 'invalid duration "10"', "30s"],
    ["mem_limit: lots", 'invalid size "lots"', "512m"],
    ["tty: maybe", "is not a boolean", "true or false"],
    ['command: echo "a', 'the closing " is missing', "list"],
    ["hostname: ${NAME:?set it}", "required variable NAME is not set: set it", ".env"],
    ["hostname: ${NAME", "services.web.hostname: malformed variable expression", "$$"],
    ["env_file: web.env", "env_file web.env does not exist", "required: false"],
    ["extends: web", "extends forms a cycle", "remove"],
    ["extends: {file: none.yaml, service: a}", "none.yaml does not exist", "path"],
    ["extends: {file: 'oci://localhost/a', service: a}", "not supported", "download"],
    ["<<: *base", "alias *base has no anchor", "&base"],
    ["labels: &a {b: *a}", "contains it", "anchor"],
    ["command: a: b", "invalid YAML", "quotes"],
    ["healthcheck: {test: [curl]}", "invalid healthcheck.test", "CMD-SHELL"],
    ["container_name: web\n    scale: 2", "several replicas", "remove container_name"],
    ["network_mode: host\n    networks: [default]", "both network_mode and networks", "keep one"],
  ])("%j", async (lines, problem, fix) => {
    const { message, hint } = await refusal(web(lines));
    expect(message).toMatch(/^compose\.yaml:4: /);
    expect(message).toContain(problem);
    expect(hint).toContain(fix);
  });

  it.each<[Files, string, string]>([
    ["# nothing\n", "invalid-value", "has no content"],
    ["- a\n", "invalid-value", "compose.yaml:1: the top level must be a mapping"],
    ["]\n", "syntax", "compose.yaml:1: invalid YAML"],
    [web("", "---\n]\n"), "syntax", "compose.yaml:6: invalid YAML"],
    ["services:\n\tweb: {}\n", "syntax", "compose.yaml:2: invalid YAML"],
    [
      "services:\n  a/b: {image: a}\n",
      "invalid-value",
      "compose.yaml:2: services has an invalid name",
    ],
    ["include:\n  - compose.yaml\n", "cycle", "compose.yaml:2: include forms a cycle"],
    ["secrets:\n  a: {}\n", "invalid-value", "compose.yaml:2: secrets.a has no source"],
    [
      web("depends_on: [db]", "  db: {image: a, profiles: [p]}"),
      "undefined-reference",
      "profile is not enabled",
    ],
    [{ "compose.yaml": web(""), ".env": 'A=1\nB="open\n' }, "syntax", ".env:2: the value of B"],
    [
      { "compose.yaml": Buffer.from(web("hostname: é"), "latin1") },
      "syntax",
      "compose.yaml is not UTF-8 text (line 4)",
    ],
    [
      { "compose.yaml": web(""), ".env": Buffer.from("\ufeffA=1\n", "utf16le") },
      "syntax",
      ".env is not UTF-8 text (line 1)",
    ],
    [{ "compose.yaml": web('hostname: "\\ud800"') }, "syntax", "yaml:4: an escape sequence"],
    [
      { "compose.yaml": web(""), "compose.override.yaml": "services:\n  web:\n    prots: []\n" },
      "unknown-key",
      'compose.override.yaml:3: unknown key "prots"',
    ],
  ])("%j", async (files, code, message) => {
    const found = await refusal(files);
    expect(found).toEqual({
      code,
      message: expect.stringContaining(message),
      hint: expect.any(String),
    });
  });

  it("does not print a malformed line of an environment file", async () => {
    const { message } = await refusal({ "compose.yaml": web(""), ".env": "KEY=a\nsecret/part\n" });
    expect(message).toBe(".env:2: the line does not start with a valid variable name");
  });
});

describe("limits", () => {
  const lines = (count: number, line: (i: number) => string) =>
    Array.from({ length: count }, (_, i) => `${line(i + 1)}\n`).join("");
  const tenTimes = (text: string) => Array(10).fill(text).join(", ");

  it.each<[string, Files, string]>([
    ["a large file", "#".repeat(LIMITS.fileBytes + 1), "larger than 2 MiB"],
    ["deep nesting", `x-a: ${"[".repeat(100_000)}`, "nested more than 64"],
    [
      "deep nesting through aliases",
      `x-0: &a0 1\n${lines(99, (i) => `x-${i}: &a${i} [*a${i - 1}]`)}`,
      "nested more than 64",
    ],
    [
      "aliases that multiply",
      `x-0: &a0 1\n${lines(30, (i) => `x-${i}: &a${i} [${tenTimes(`*a${i - 1}`)}]`)}`,
      "compose.yaml:7: the project expands to more than 500000 values",
    ],
    [
      "a long string with many aliases",
      `x-0: &a ${"a".repeat(100_000)}\n${lines(400, (i) => `x-${i}: *a`)}`,
      "characters",
    ],
    [
      "variables that multiply",
      { "compose.yaml": web(""), ".env": `A=a\n${lines(60, () => "A=$A$A")}` },
      "characters",
    ],
    [
      "nested variables",
      web(`hostname: "${"${A:-".repeat(99)}${"}".repeat(99)}"`),
      "nested more than 64",
    ],
    [
      "a long chain of extends",
      `services:\n${lines(99, (i) => `  s${i}: {extends: s${i + 1}}`)}`,
      "nested more than 64",
    ],
    ["port ranges", web('ports: ["1-65535", "1-65535/udp"]'), "values"],
    ["many documents", lines(1001, () => "---"), "1000 files"],
  ])("refuses %s", async (_, files, message) => {
    expect(await refusal(files)).toMatchObject({
      code: "too-large",
      message: expect.stringContaining(message),
    });
  });

  it("accepts 500 services that share an anchor and depend on each other in a chain", async () => {
    const shared = `x-a: &a\n  image: a\n  environment:\n${lines(40, (i) => `    V${i}: a`)}`;
    const services = lines(500, (i) => `  s${i}: {<<: *a, depends_on: [s${i - 1}]}`);
    const project = await load(`${shared}services:\n  s0: *a\n${services}`);
    expect(project.services["s500"]?.environment?.["V40"]).toBe("a");
  });
});

it("loads a damaged file or throws a ComposeError with a hint", async () => {
  const { files, options } = await generate(1);
  const cwd = writeFiles(files);
  const text = files["compose.override.yaml"]!;
  // The start and the end of each word, quoted string or innermost collection.
  const spans = [...text.matchAll(/\{[^{}[\]]*\}|\[[^{}[\]]*\]|"[^"\n]*"|[\w./-]+/g)];
  const replacement = fc.constantFrom(
    "",
    "null",
    "[]",
    "{}",
    "[null]",
    "[[]]",
    "{a: null}",
    "1",
    "x",
    "'",
    "!reset",
    "__proto__",
  );
  await fc.assert(
    fc.property(fc.constantFrom(...spans), replacement, async (span, other) => {
      const damaged = text.slice(0, span.index) + other + text.slice(span.index + span[0].length);
      writeFileSync(join(cwd, "compose.override.yaml"), damaged);
      try {
        formatProject(await loadProject({ ...options, cwd }), "json");
      } catch (error) {
        if (!ComposeError.is(error) || error.hint === undefined) throw error;
      }
    }),
    { seed: 1, numRuns: 40 },
  );
});
