import { loadProject } from "@flotilla/compose";
import { expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { folderWith } from "../../../test/folder.js";
import { narrowOverride, optionsOf, writeAdditions } from "../journal/folders.js";
import { earlierServices } from "./earlier-additions.js";
import { loadSources } from "./sources.js";

const volumes = [{ type: "bind", source: "/data/compose/$1", target: "/data" }];

/** Writes a project and the additions of its first move. */
async function movedOnce() {
  const directory = folderWith({
    "compose.yaml": "services: { web: { image: app }, job: { image: $JOB, profiles: [job] } }",
    ".env": "",
  });
  const moves = folderWith({ lock: "" });
  const own = { name: "shop", directory, files: [`${directory}/compose.yaml`], envFiles: [] };
  const deploy = { placement: { constraints: ["node.id == old"] } };
  const remembered = await writeAdditions(moves, own, {
    variables: { JOB: "job" },
    services: { web: { volumes, deploy }, deleted: { deploy } },
  });
  return { own, remembered, shell: { FLOTILLA_MIGRATE_DIR: moves } };
}

it("does not take the files of the first move for the user's, and keeps their content", async () => {
  const { own, remembered, shell } = await movedOnce();
  const { files, envFiles } = optionsOf({ remembered, profiles: [] });
  const container = dockerContainer("shop/web");
  Object.assign(container.Config.Labels, {
    "com.docker.compose.project.working_dir": own.directory,
    "com.docker.compose.project.config_files": files.join(),
    "com.docker.compose.project.environment_file": envFiles.join(),
  });

  const evidence = { name: "shop", observed: [{ container, image: {} }], shell };
  const [source] = (await loadSources(evidence, [container])).loaded;
  expect(source.remembered).toMatchObject({ ...own, hasDefaultFiles: true, hasDefaultName: true });
  expect(source.variables).toEqual({ JOB: "job" });
  expect(await earlierServices(source.location, ["web"])).toEqual({ web: { volumes } });
});

it("gives Docker's Compose no entry for a service that the files lack", async () => {
  const { own, remembered } = await movedOnce();
  const options = { cwd: own.directory, environment: { JOB: "job" } };
  const narrowed = await narrowOverride(remembered.overrideFile, await loadProject(options));

  const { services } = await loadProject({ ...options, files: [...own.files, narrowed] });
  expect(Object.keys(services)).toEqual(["web"]);
  expect(services.web.volumes).toMatchObject(volumes);
});
