import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadProject } from "@flotilla/compose";
// The code imports this on demand, which would count against the first test's time.
import "@flotilla/compose/internal";
import { expect, it, onTestFinished } from "vitest";
import { folderRecordPath } from "./remembered.js";
import { rememberedOptions } from "./remembered-options.js";

const WEB = "services: { web: { image: app, environment: [SECRET], volumes: [./data:/data] } }";
const ADDITIONS = JSON.stringify({
  services: { web: { volumes: ["/moved:/data"] } },
  "x-flotilla-engine-defaults": { dns: ["10.0.0.1"] },
});
const MOVED_WEB = {
  environment: { SECRET: "kept" },
  volumes: [{ source: "/moved" }],
  dns: ["10.0.0.1"],
};

/** Creates the folder of a project `shop` that has moved with its default files. */
function movedProject() {
  const root = realpathSync(mkdtempSync(join(tmpdir(), "flotilla-remembered-")));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const directory = join(root, "shop");
  const environment = { FLOTILLA_MIGRATE_DIR: root };
  const write = (name: string, text: string): string => {
    writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  mkdirSync(join(directory, "sub"), { recursive: true });

  const moved = {
    name: "shop",
    directory,
    files: [write("compose.yaml", WEB)],
    envFiles: [],
    hasDefaultName: true,
    hasDefaultFiles: true,
    overrideFile: write("../shop-0123abcd.yaml", ADDITIONS),
    variablesFile: write("../shop-0123abcd.env", "SECRET=kept"),
    identity: {},
  };
  const record = (changes = {}): void => {
    const projects = [{ ...moved, ...changes }];
    writeFileSync(folderRecordPath(environment, directory), JSON.stringify({ projects }));
  };
  record();

  async function load(options = {}, shell = {}) {
    const given = { cwd: directory, environment: { ...environment, ...shell }, ...options };
    return loadProject({ ...given, ...(await rememberedOptions(given)) });
  }
  return { directory, moved, write, record, load };
}

it("keeps discovering the default files, and merges the move's file last", async () => {
  const { directory, moved, write, load } = movedProject();
  const override = write("compose.override.yaml", "services: { web: { volumes: [./new:/data] } }");
  expect(await load()).toMatchObject({
    files: [...moved.files, override, moved.overrideFile],
    services: { web: MOVED_WEB },
  });

  const renamed = join(directory, "docker-compose.yml");
  renameSync(moved.files[0], renamed);
  expect((await load()).files).toEqual([renamed, override, moved.overrideFile]);

  const live = write("live.yaml", WEB);
  write(".env", "COMPOSE_FILE=live.yaml");
  for (const cwd of [directory, join(directory, "sub")])
    expect((await load({ cwd })).files).toEqual([live, moved.overrideFile]);
});

it("remembers -f for flotilla compose, but not for a script's docker compose", async () => {
  const { moved, write, record, load } = movedProject();
  const live = write("live.yaml", WEB);
  record({ files: [live], hasDefaultFiles: false, hasDefaultName: false });
  const forwarded = { FLOTILLA_GUARD: "forwarded", COMPOSE_PROJECT_NAME: "shop" };
  expect((await load()).files).toEqual([live, moved.overrideFile]);
  expect((await load({}, forwarded)).files).toEqual([...moved.files, moved.overrideFile]);
});

it("gives the additions to the same project with other files", async () => {
  const { directory, write, load } = movedProject();
  write("extra.yaml", "services: { extra: { image: app } }");
  const files = ["compose.yaml", "extra.yaml"];
  const forwarded = { FLOTILLA_GUARD: "forwarded", COMPOSE_PROJECT_NAME: "shop" };
  const outside = [write("../outside.yaml", WEB), join(directory, "extra.yaml")];

  for (const project of [
    await load({ files }),
    await load({ files, name: "shop" }),
    await load({}, { COMPOSE_FILE: files.join(":") }),
    await load({ cwd: "/", files: outside, projectDirectory: directory }, forwarded),
  ])
    expect(project.services).toMatchObject({ web: MOVED_WEB, extra: { dns: ["10.0.0.1"] } });

  // The move's entry for a service does not define one.
  expect(Object.keys((await load({ files: ["extra.yaml"] })).services)).toEqual(["extra"]);
});

it("gives another project in the folder neither secrets nor data paths", async () => {
  const { write, record, load } = movedProject();
  write("named.yaml", "name: staging");
  write("staging.env", "COMPOSE_PROJECT_NAME=staging");
  write("sub/compose.yaml", `name: shop\n${WEB}`);
  write("copy.yaml", WEB);
  const others = [
    await load({ name: "staging" }),
    await load({ files: ["compose.yaml", "named.yaml"] }),
    await load({ envFiles: ["staging.env"] }),
    await load({ files: ["sub/compose.yaml"] }),
  ];
  write("compose.override.yaml", "name: staging");
  others.push(await load());

  // The name in a remembered env file does not claim other files.
  const envFiles = [write("live.env", "COMPOSE_PROJECT_NAME=live")];
  record({ name: "live", hasDefaultName: false, envFiles });
  others.push(await load({ files: ["copy.yaml"] }));

  for (const { services } of others) expect(JSON.stringify(services)).not.toMatch(/kept|moved/);
});

it("reads the record of a second move by 0.6.0, which lists the first move's file", async () => {
  const { moved, write, record, load } = movedProject();
  const files = [...moved.files, moved.overrideFile];
  const overrideFile = write("../shop-4567abcd.yaml", "services: { web: { init: true } }");
  record({ files, overrideFile, hasDefaultFiles: false, hasDefaultName: false });

  for (const given of [[], ["compose.yaml"], files, [...files, overrideFile]]) {
    expect(await load({ files: given })).toMatchObject({
      files: [...files, overrideFile],
      services: { web: { ...MOVED_WEB, init: true } },
    });
  }
});
