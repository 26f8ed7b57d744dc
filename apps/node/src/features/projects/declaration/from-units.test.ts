import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readDefinition } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { importServices, importVolume } from "./from-units.js";

const APPS = join(import.meta.dirname, "../../../../..");

/**
 * The ways in which code could read generated text or names, each with an example. A search for a bare
 * word, which only spares parsing a file, is none of them.
 */
const READINGS = [
  // Generated names
  [/flotilla-compose/, 'path.includes("/flotilla-compose/")'],
  [/\.bind\\?\./, String.raw`/\.bind\./.test(name)`],
  [/(?<!docker\.)compose\\?\.(?:\$\{|\(|\.\*)/, String.raw`/^compose\.(\w+)/.exec(name)`],
  [/`\$\{project(?:\.name)?\}-`/, `name.startsWith(\`\${project}-\`)`],
  // Descriptions and comments
  [/Compose service [$.\\"(]|, named [($\\]|Docker container [($\\]/, "/^Compose service (.*)/"],
  [/\.(?:exec|test)\([\w.?]*description/, "NAME.exec(unit.description)"],
  [/\.description\??\.(?:match|split|slice|includes|\w+With)/, 'unit.description.split(" ")'],
  [/# Recreated|# It writes/, 'content.startsWith("# Recreated")'],
  // Sections and lines
  [/"X-Compose"|X-Compose\\|\[X-Compose\]"/, 'file.values("X-Compose", "Home")'],
  [/\/\^?\\\[\(?(?:Container|Pod|X-)/, String.raw`/^\[(Container|Pod)\]/m.test(content)`],
  [
    new RegExp(
      String.raw`(?:\^[(?:\w|]*|(?:includes|[iI]ndexOf)\("\\n|startsWith\(")\b(?:${generatedKeys()})\b[()?:\w|]*=`,
    ),
    "/^(Sticky|Machine)=/m.test(content)",
  ],
];

/** All other code reads fields, and takes names from `@flotilla/internal/compose`. */
const EXCEPTIONS = {
  "../packages/deploy/src/folder/plan/placement-query.ts": "writes a unit to ask where it may run",
  "node/src/api/auth/readers/shown-keys.ts": "lists the keys that a reader sees",
  "node/src/state/units/unit-models.ts": "turns a file into fields",
  "node/src/state/capabilities/quadlet-keys.ts": "finds the lines that release 0.5.0 refuses",
  "node/src/features/deployments/copies/setting-rules.ts": "has a copy's rule for each setting",
  "node/src/features/deployments/derived/one-off.ts": "lists the settings that a one-off drops",
  "node/src/features/projects/confinement/allowed-keys.ts": "checks each line that will run",
  "node/src/features/projects/revisions/changes.ts": "shows the lines that differ",
};

/** Returns the keys that the converter writes, as alternatives of a regular expression. */
function generatedKeys() {
  const folders = ["../packages/compose/src/convert", "../packages/compose/src/mounts"];
  const code = folders.flatMap(sourcesIn).map(codeOf).join("\n");
  const keys = code.match(/(?<="(?:Unit|Pod|Container|Service|X-\w+)\.)\w+/g);
  return [...new Set(keys)].join("|");
}

function sourcesIn(folder) {
  const files = readdirSync(join(APPS, folder), { recursive: true });
  return files.filter((file) => /(?<!\.test)\.ts$/.test(file)).map((file) => `${folder}/${file}`);
}

function codeOf(file) {
  return readFileSync(join(APPS, file), "utf8").replace(/^\s*(?:\/\*|\*|\/\/).*$/gm, "");
}

describe("generated text and names", () => {
  it("are read only by those files of the daemon and its clients that must", () => {
    const readers = ["node/src", "cli/src", "../packages/deploy/src"]
      .flatMap(sourcesIn)
      .filter((file) => {
        const code = codeOf(file);
        return READINGS.some(([pattern]) => pattern.test(code));
      });
    expect(readers.sort()).toEqual(Object.keys(EXCEPTIONS).sort());
  });

  it.each(READINGS)("are found by pattern %#", (pattern, example) => {
    expect(example).toMatch(pattern);
  });
});

describe("the importer", () => {
  const identity = "[X-Compose]\nProject=shop\nService=web\n";
  const file = (lines: string) => ({
    name: "shop-web@.service",
    content: `[Container]\nImage=localhost/base\n${lines}\n${identity}`,
  });
  const specOf = (...files) => {
    const units = files.map(({ name, content }) => ({ definition: readDefinition(name, content) }));
    return importServices("shop", units)[0]?.spec;
  };

  it.each([
    ["_data", "volume"],
    [".bind.site", "local"],
    [".bind.site.v0123456789abcdef", "shared-upload"],
  ])("gives the volume PROJECT%s the same ID in a copy", (suffix, type) => {
    const [own, copy] = ["shop", "try"].map((project) => importVolume(project, project + suffix));
    expect([own.id, own.source]).toEqual([copy.id, { type, name: `shop${suffix}` }]);
  });

  it("keeps a volume with a name of its own apart from one with that key", () => {
    expect(importVolume("shop", "data").id).not.toBe(importVolume("shop", "shop_data").id);
  });

  it("tells an upload from a path, and reads the container's name", () => {
    const lines = [
      "Volume=%C/flotilla-compose/%n/0/content:/site:ro",
      "Volume=/srv/media:/media",
      "[Unit]\nDescription=Compose service web of project shop, named front",
    ];
    expect(specOf(file(lines.join("\n")))).toMatchObject({
      containerName: "front",
      mounts: [{ data: "upload:web:/site" }, { data: "path:/srv/media" }],
    });
  });

  it("finds a schedule in the service's timer", () => {
    const timer = { name: "shop-web.timer", content: `[Timer]\nOnCalendar=daily\n${identity}` };
    const job = file("[Service]\nType=oneshot");
    expect([specOf(job).kind, specOf(job, timer).kind]).toEqual(["job", "scheduled"]);
  });

  it("takes a recreated file for the same, and another for different", () => {
    const plain = file("");
    const recreated = { ...plain, content: `# Recreated 1f-2e\n${plain.content}` };
    expect(specOf(recreated).sourceHash).toBe(specOf(plain).sourceHash);
    expect(specOf(file("User=1")).sourceHash).not.toBe(specOf(plain).sourceHash);
  });
});
