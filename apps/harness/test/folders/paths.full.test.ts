import { appendFileSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { prints, shell, stateOf } from "../pods/support.js";
import { edit, writeFolder } from "./support.js";

const container = (more: string, script = "true"): string =>
  `[Container]\nImage=${BUSYBOX}\nRunInit=true\nExec=sh -c "${script}; exec sleep 3600"\n${more}\n`;

describe.skipIf(!canRunNetworkCluster)("a folder on a machine of the cluster", () => {
  let cluster: NetworkCluster;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  });

  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const deploy = (folder: string) => cluster.ok("deploy", "--healthy=1s", folder);

  it("uses its paths in place, and restarts for edited configuration but not for data", async () => {
    const mounts = "Volume=./data:/data:Z\nMount=type=bind,src=./app.conf,dst=/etc/app.conf,ro";
    const folder = writeFolder(join(cluster.root, "my notes"), {
      "notes.container": container(mounts, "cp /etc/app.conf /loaded"),
      "app.conf": "first\n",
    });
    expect(await cluster.ok("start", folder)).not.toContain("./data");
    await prints(cluster, "notes", "echo kept >/data/note; cat /loaded", "first");
    expect(readFileSync(`${folder}data/note`, "utf8")).toBe("kept\n");
    expect(await cluster.ok("plan", "deploy", folder)).toContain("Nothing would change.");
    await cluster.ok("start", `${folder}notes.container`);

    edit(`${folder}app.conf`, "first", "second");
    for (const verb of ["start", "restart", "deploy"]) {
      expect(await cluster.flotilla(verb, `${folder}notes.container`)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining("deploy with the directory of the folder mynotes"),
      });
    }
    edit(`${folder}app.conf`, "second", "third");
    await deploy(folder);
    await prints(cluster, "notes", "cat /loaded /data/note", "third\nkept");
  });

  it("names the path in place whose files a new directory does not have", async () => {
    const mounts = "Volume=./data:/data\nVolume=./todo.conf:/etc/todo.conf:ro";
    const filesIn = (directory: string) => ({
      [`${directory}/todo.container`]: container(mounts),
      [`${directory}/todo.conf`]: "",
    });
    const folder = writeFolder(join(cluster.root, "tree"), filesIn("todo"));
    await cluster.ok("start", folder);
    await shell(cluster, "todo", "echo milk >/data/list");

    for (const file of Object.keys(filesIn("todo"))) rmSync(folder + file);
    writeFolder(folder, filesIn("tasks"));
    const { stderr } = await cluster.flotilla("deploy", "--healthy=1s", folder);
    expect(stderr.match(/no longer mounts .*/g)).toEqual([
      expect.stringMatching(/volume tree\.bind\.todo-data.*its data is kept/),
    ]);
    expect(readFileSync(`${folder}todo/data/list`, "utf8")).toBe("milk\n");
  });

  it("keeps a pinned copy that Bind= asks for, also through a destroy", async () => {
    const folder = writeFolder(join(cluster.root, "wiki"), {
      "wiki.container": container("Volume=./pages:/pages\n[X-Folder]\nBind=./pages pin"),
      "pages/home": "seed\n",
    });
    await cluster.ok("start", folder);
    await prints(cluster, "wiki", "cat /pages/home", "seed");
    await shell(cluster, "wiki", "echo written >/pages/home");
    await cluster.ok("destroy", folder);
    await cluster.ok("start", folder);
    await prints(cluster, "wiki", "cat /pages/home", "written");
    expect(readFileSync(`${folder}pages/home`, "utf8")).toBe("seed\n");
  });

  it("updates scaled instances with their template, and undoes an update that fails", async () => {
    const install = "[Install]\nWantedBy=default.target\nDefaultInstance=1";
    const folder = writeFolder(join(cluster.root, "farm"), {
      "web@.container": container(`EnvironmentFile=web.env\n${install}`),
      "web.env": "WORD=first\n",
    });
    await cluster.ok("start", folder);
    await cluster.ok("scale", "web@", "2");
    edit(`${folder}web.env`, "first", "second");
    await deploy(folder);
    for (const unit of ["web@1", "web@2"]) await prints(cluster, unit, "echo $WORD", "second");

    const before = await stateOf(cluster, "web@2");
    appendFileSync(`${folder}web@.container`, "[Container]\nExec=false\n");
    expect((await cluster.flotilla("deploy", folder)).code).toBe(1);
    await prints(cluster, "web@1", "echo $WORD", "second");
    expect((await stateOf(cluster, "web@2"))?.mainPid).toBe(before?.mainPid);
    expect((await cluster.api.unit("web@.service")).content).not.toContain("Exec=false");
  });

  it("refuses the units of another folder, and another folder of the same name", async () => {
    const taken = writeFolder(join(cluster.root, "other"), { "wiki.container": container("") });
    expect((await cluster.flotilla("deploy", taken)).stderr).toContain(
      "belongs to the folder wiki",
    );

    const twin = writeFolder(join(cluster.root, "copy/wiki"), { "blog.container": container("") });
    for (const verb of ["deploy", "destroy"]) {
      expect((await cluster.flotilla(verb, twin)).stderr).toContain("has no file in common");
    }
    await prints(cluster, "wiki", "cat /pages/home", "written");
  });
});
