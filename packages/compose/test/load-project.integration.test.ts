// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose syntax.
import { basename, join, relative } from "node:path";
import { Readable } from "node:stream";
import { describe, expect, it } from "vitest";
import { dependencyOrder } from "../src/dependency-order.js";
import {
  formatProject,
  type KeyPath,
  type LoadOptions,
  loadProject,
  parseDuration,
} from "../src/index.js";
import { generate } from "./conformance/generate.js";
import { load, refusal, writeFiles } from "./support/files.js";
import { dockerConfig, NO_ORACLE } from "./support/oracle.js";

const image = (name: string) => `services:\n  web:\n    image: ${name}\n`;

describe("discovery", () => {
  const files = {
    "compose.yaml": image("main-${V}"),
    "compose.override.yml": "services: {debug: {image: d, profiles: [p]}}",
    "docker-compose.yml": image("old"),
    ".env": "V=dot\n",
    "other.env": "V=other\nCOMPOSE_PROFILES=p\nCOMPOSE_PROJECT_NAME=named\n",
    "prod/app.yaml": image("prod-${V}"),
    "prod/.env": "V=prod\n",
    "pointer/.env": "COMPOSE_FILE=../prod/app.yaml\n",
    "src/deep/file": "",
  };

  it.each<[string, Partial<LoadOptions>, string]>([
    [".", {}, "shop main-dot"],
    ["src/deep", {}, "shop main-dot"],
    [".", { environment: { V: "shell" } }, "shop main-shell"],
    [".", { profiles: ["*"], name: "given" }, "given d main-dot"],
    [".", { services: ["debug"] }, "shop d"],
    [".", { envFiles: [".env", "other.env"] }, "named d main-other"],
    [".", { environment: { COMPOSE_ENV_FILES: "other.env,.env" } }, "named d main-dot"],
    [".", { environment: { COMPOSE_DISABLE_ENV_FILE: "1" } }, "shop main-"],
    [".", { files: ["prod/app.yaml"] }, "prod prod-prod"],
    [".", { files: ["prod/app.yaml"], projectDirectory: "." }, "shop prod-dot"],
    [".", { environment: { COMPOSE_FILE: "compose.yaml:prod/app.yaml" } }, "shop prod-dot"],
    [
      ".",
      { environment: { COMPOSE_FILE: "prod/app.yaml,compose.yaml", COMPOSE_PATH_SEPARATOR: "," } },
      "prod main-dot",
    ],
    ["pointer", {}, "prod prod-prod"],
  ])("in %s with %j", async (folder, given, expected) => {
    const options = { ...given, cwd: join(writeFiles(files), folder) };
    const project = await loadProject(options);
    const images = Object.values(project.services).map((service) => service.image);
    expect([project.name, ...images].join(" ")).toBe(expected);
    if (!NO_ORACLE)
      expect({ output: formatProject(project, "json") }).toEqual(dockerConfig(options));
  });

  it("reads - from stdin", async () => {
    const project = await load({}, { files: ["-"], stdin: Readable.from([image("piped")]) });
    expect(project).toMatchObject({ name: "shop", services: { web: { image: "piped" } } });
    expect(project.locate(["services", "web"])).toEqual({ file: "<stdin>", line: 2 });
  });

  it.each<[Partial<LoadOptions>, string]>([
    [{ files: ["none.yaml"] }, "Compose file none.yaml does not exist"],
    [{ files: ["src"] }, "cannot read Compose file src: it is a directory"],
    [{ envFiles: ["none.env"] }, "environment file none.env does not exist"],
    [{ name: "My App" }, 'invalid project name "My App"'],
    [{ services: ["db"] }, 'the project has no service "db"'],
  ])("refuses %j", async (options, message) => {
    expect(await refusal(files, options)).toMatchObject({ message });
  });
});

it("reads a merge key that has its tag, and a correctly encoded U+FFFD", async () => {
  const project = await load({
    "compose.yaml": "x-a: &a { image: a }\nservices:\n  web:\n    !!merge <<: *a\n    user: $U\n",
    ".env": "U=a\ufffdb\n",
  });
  expect(project.services.web).toMatchObject({ image: "a", user: "a\ufffdb" });
});

it("traces keys through anchors, extends, include, overrides and env_file", async () => {
  const project = await load({
    "compose.yaml": `include: [db/compose.yaml]
x-common: &common
  restart: always
services:
  web:
    <<: *common
    extends: {file: lib/base.yaml, service: base}
    env_file: web.env
    links: [db]
    ports:
      - "80-81:80-81"
      - "443:443"
    environment:
      - A=1
      - B=1
`,
    "compose.override.yaml": `services:
  web:
    environment:
      B: 2
    volumes:
      - /etc/a:/a
    cap_add: !reset []
`,
    "lib/base.yaml": "services:\n  base:\n    image: a\n    cap_add: [A]\n    volumes: [./b:/b]\n",
    "db/compose.yaml": "services:\n  db:\n    build: {}\n",
    "web.env": "A=0\n\nC=3\n",
  });
  const at = (...path: KeyPath) => {
    const { file, line } = project.locate(["services", ...path]);
    return `${relative(project.directory, file)}:${line}`;
  };
  const { web, db } = project.services;
  expect(web?.environment).toEqual({ A: "1", B: "2", C: "3" });
  expect(web?.volumes?.map(({ source }) => source)).toEqual([
    `${project.directory}/lib/b`,
    "/etc/a",
  ]);
  expect(web).not.toHaveProperty("cap_add");
  expect(db?.build?.context).toBe(`${project.directory}/db`);
  expect(dependencyOrder(project)).toEqual(["db", "web"]);

  expect(at("web")).toBe("compose.yaml:5");
  expect(at("web", "absent")).toBe("compose.yaml:5");
  expect(at("web", "restart")).toBe("compose.yaml:3");
  expect(at("web", "image")).toBe("lib/base.yaml:3");
  expect(at("web", "depends_on", "db")).toBe("compose.yaml:9");
  expect(at("web", "ports", 1, "target")).toBe("compose.yaml:11");
  expect(at("web", "ports", 2)).toBe("compose.yaml:12");
  expect(at("web", "environment", "A")).toBe("compose.yaml:14");
  expect(at("web", "environment", "B")).toBe("compose.override.yaml:4");
  expect(at("web", "environment", "C")).toBe("web.env:3");
  expect(at("web", "volumes", 1)).toBe("compose.override.yaml:6");
  expect(at("db", "build", "context")).toBe("db/compose.yaml:3");
  const isRelative = (i: number) => project.isRelativePath(["services", "web", "volumes", i]);
  expect([0, 1].map(isRelative)).toEqual([true, false]);
});

it("has literal values, extensions and secret values, and prints no secret value", async () => {
  const project = await load(
    `${image("a")}    command: echo $$HOME
    environment: {x-a: 1, __proto__: b}
    x-flotilla: {ingress: "\${HOST}"}
    secrets: [key]
secrets: {key: {environment: KEY}}`,
    { environment: { KEY: "hunter2", HOST: "a.invalid" } },
  );
  const { web } = project.services;
  expect(web).toMatchObject({ command: ["echo", "$HOME"], "x-flotilla": { ingress: "a.invalid" } });
  expect(Object.keys(web?.environment ?? {})).toEqual(["__proto__", "x-a"]);
  expect(project.secrets["key"]?.content).toBe("hunter2");
  for (const format of ["json", "yaml"] as const) {
    expect(formatProject(project, format)).toContain("$$HOME");
    expect(formatProject(project, format)).toContain("x-a");
    expect(formatProject(project, format)).not.toContain("hunter2");
  }
});

it("warns about values that differ from what the author probably meant", async () => {
  const { warnings } = await load(`x-a: &a {user: root}
${image("a:$TAG")}    command: migrate && serve
    environment: {VERSION: 1.10}
    <<: *a
    user: !reset null
`);
  expect(
    warnings
      .map(
        ({ location, message }) => `${basename(location?.file ?? "")}:${location?.line} ${message}`,
      )
      .sort(),
  ).toEqual([
    "compose.yaml:4 variable TAG is not set; using an empty string",
    expect.stringMatching(/^compose.yaml:5 .* ends at "&"/),
    expect.stringMatching(/^compose.yaml:6 .*VERSION is unquoted/),
    expect.stringMatching(/^compose.yaml:8 !reset does not remove/),
  ]);
});

it("accepts the invalid YAML that Docker Compose accepts", async () => {
  const cwd = writeFiles(`${image('"a"#comment')}    command: "sh -c
    'a b'"
    entrypoint: [wget, -O, -,
  "]", # it's a bracket
    ]
    user: 'it''s
me'
`);
  const project = await loadProject({ cwd });
  expect(project.services["web"]).toMatchObject({
    command: ["sh", "-c", "a b"],
    entrypoint: ["wget", "-O", "-", "]"],
    user: "it's me",
  });
  expect(project.locate(["services", "web", "user"]).line).toBe(9);
  if (!NO_ORACLE) expect({ output: formatProject(project, "json") }).toEqual(dockerConfig({ cwd }));
});

it.each<[string, (text: string, name: string) => string | Uint8Array]>([
  ["CRLF", (text) => text.replaceAll("\n", "\r\n")],
  ["a byte order mark", (text) => `\ufeff${text}`],
  [
    "version:",
    (text, name) => (/yaml$/.test(name) && !/^version/.test(text) ? `version: 3.8\n${text}` : text),
  ],
])("%s changes nothing", async (_, change) => {
  const { files, options } = await generate(2);
  const changed = Object.entries(files).map(([name, text]) => [name, change(text, name)]);
  const print = async (contents: Parameters<typeof load>[0]) => {
    const project = await load(contents, options);
    return formatProject(project, "yaml").replaceAll(join(project.directory, ".."), "");
  };
  expect(await print(Object.fromEntries(changed))).toBe(await print(files));
});

it("converts durations to milliseconds", () => {
  expect(["1m30s", "1.5h", "250ms", "0"].map(parseDuration)).toEqual([90_000, 5_400_000, 250, 0]);
});

it("refuses a mistyped directory, instead of loading another project", async () => {
  const cwd = await writeFiles({ "compose.yaml": image("parent"), "prod.yaml": image("prod") });
  for (const name of ["stagign", "prod.yaml"]) {
    await expect(loadProject({ cwd: join(cwd, name) })).rejects.toThrow("is not a directory");
  }
});

it("takes a file of the project as cwd, and one name in place of a list", async () => {
  const compose = "services: { web: { image: a }, debug: { image: b, profiles: [debug] } }";
  const cwd = join(await writeFiles({ "compose.yaml": compose, "deploy.js": "" }), "deploy.js");
  for (const profiles of ["debug", "*"]) {
    const { services } = await loadProject({ cwd, profiles });
    expect(Object.keys(services).sort()).toEqual(["debug", "web"]);
  }
});
