// The kinds of project that can follow a repository, through the CLI.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import { writeFolder } from "../folders/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { processesOf, untilRunIn } from "../observe.js";
import { hinted, publicly, refused } from "./commands.js";
import { canServeGit, confined, Forge, settled } from "./servers.js";
import { grant } from "./site.js";

const service = (more = {}) =>
  script("exec sleep 9999", { deploy: { update_config: { monitor: "0s" } }, ...more });

const container = (lines: string) =>
  `[Container]\nImage=${BUSYBOX}\nExec=sleep 9999\nStopSignal=SIGKILL\n${lines}\n`;

describe.runIf(canRunNetworkCluster && canServeGit)("following", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let forge: Forge;
  let n1: NetworkMachine;

  const inside = (unit: string, text: string) => untilRunIn(n1.api, unit, text);
  const runningOf = async (prefix: string) =>
    (await processesOf(n1.api)).filter((line) => line.startsWith(prefix));
  const deployed = async (project: string, commit: string) =>
    expect(await settled(n1.api, project, commit)).toMatchObject({
      state: "current",
      deployed: { id: commit },
    });

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    [n1] = cluster.machines;
    await cluster.loadBusybox();
    forge = await Forge.start(cluster.root, cluster.client);
  }, 300_000);
  afterAll(async () => {
    await forge?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("deploys a folder of units with the project's credential", async () => {
    const repository = forge.repository("public-units");
    repository.push({
      "quadlets/notes-db.container": container("Network=notes_net\nVolume=notes_data:/data"),
      "quadlets/notes-web.container": container(
        "Network=notes_net\nVolume=./site:/site:ro\nEnvironmentFile=.env",
      ),
      "quadlets/site/index.html": "one",
    });
    await grant(cluster, "notes");
    const variables = `${writeFolder(join(cluster.root, "notes"), { env: "KEY=a b\n" })}env`;
    const options = ["--directory=quadlets", "--env-file", variables];
    await n1.ok("git", "follow", "notes", ...publicly(forge, repository), ...options);
    const read = 'echo "$KEY" $(cat /site/index.html) $(head -n1 /proc/self/uid_map)';
    expect(await inside("notes-web", read)).toMatch(/^a b one 0 [1-9]/);
    await inside("notes-db", "echo rows >/data/rows");
    const db = await runningOf("notes-db");

    await deployed("notes", repository.push({ "quadlets/site/index.html": "two" }));
    expect(await inside("notes-web", "cat /site/index.html")).toBe("two");
    expect(await runningOf("notes-db")).toEqual(db);

    await settled(n1.api, "notes", repository.push({ "quadlets/notes-web.container": null }));
    await n1.ok(...hinted(await n1.ok("git", "status", "notes"), "git accept"));
    expect(await n1.api.findUnit("notes-web.service")).toBeUndefined();
    expect(await inside("notes-db", "cat /data/rows")).toBe("rows\n");
  });

  it("continues a running folder with free names once an admin allows it", async () => {
    const files = {
      "app.container": container("Volume=./data:/data\nEnvironmentFile=.env"),
      "extra.container": container(""),
    };
    const untracked = { ".env": "KEY=secret\n", "data/rows": "rows" };
    const folder = writeFolder(join(cluster.root, "wiki"), { ...files, ...untracked });
    await n1.ok("deploy", "--healthy=0", folder);
    await inside("app", "true");
    const before = await runningOf("app");
    const repository = forge.repository("public-wiki");
    repository.push(files);

    const options = [...publicly(forge, repository), "--env-file", `${folder}.env`];
    const refusal = await refused(n1, "git", "follow", "wiki", ...options);
    await n1.ok(...hinted(refusal, "git follow"));
    expect(await runningOf("app")).toEqual(before);

    const edited = `${files["app.container"]}Environment=V=2\n`;
    await settled(
      n1.api,
      "wiki",
      repository.push({ "app.container": edited, "extra.container": null }),
    );
    await n1.ok(...hinted(await n1.ok("git", "status", "wiki"), "git accept"));
    expect(await inside("app", "echo $V $KEY $(cat /data/rows); echo new >/data/new")).toBe(
      "2 secret rows\n",
    );
    expect(readFileSync(`${folder}data/new`, "utf8")).toBe("new\n");
  });

  it("keeps the untracked env files of a running folder, also those of a later manual deployment", async () => {
    const files = {
      "mail-db.container": container("EnvironmentFile=shared.env\nEnvironmentFile=db.env"),
      "mail-site.pod": "[Pod]\n",
      "mail-web.container": container(
        "Pod=mail-site.pod\nEnvironmentFile=shared.env\nEnvironmentFile=web.env",
      ),
      "web.env": "THEME=dark\n",
    };
    const untracked = { "shared.env": "ZONE=a b\n", "db.env": 'PASSWORD="first"\n' };
    const folder = writeFolder(join(cluster.root, "mail"), { ...files, ...untracked });
    await n1.ok("deploy", "--healthy=0", folder);
    const read = (unit: string) => inside(unit, 'echo "$ZONE,$PASSWORD,$THEME,$V"');
    expect(await read("mail-web")).toBe("a b,,dark,\n");
    const before = await runningOf("mail");

    const repository = forge.repository("public-mail");
    repository.push(files);
    await n1.ok("git", "follow", "mail", ...publicly(forge, repository), "--access=cluster");
    expect(await runningOf("mail")).toEqual(before);

    const db = `${files["mail-db.container"]}Environment=V=2\n`;
    await deployed("mail", repository.push({ "mail-db.container": db, "web.env": "" }));
    expect(await read("mail-db")).toBe('a b,"first",,2\n');
    expect(await read("mail-web")).toBe("a b,,,\n");

    writeFolder(folder, { "db.env": "PASSWORD=second\n", "web.env": "" });
    await n1.ok("deploy", "--healthy=0", folder);
    await n1.ok("git", "resume", "mail");
    expect(await read("mail-db")).toBe("a b,second,,2\n");
  });

  it("deploys only the project of a repository whose inputs have changed", async () => {
    const repository = forge.repository("public-home");
    repository.push({
      "apps/built/compose.yaml": { services: { web: service({ image: undefined, build: "." }) } },
      "apps/built/Dockerfile": `FROM ${BUSYBOX}\nCOPY version /version\n`,
      "apps/built/version": "1",
      "apps/plain/compose.yaml": {
        services: { web: service({ volumes: ["../../shared/motd:/motd:ro"] }) },
      },
      "shared/motd": "hello",
    });
    const names = ["built", "plain"];
    for (const name of names) {
      await grant(cluster, name);
      await n1.ok(
        "git",
        "follow",
        name,
        ...publicly(forge, repository),
        `--directory=apps/${name}`,
      );
    }
    /** Pushes a commit, and returns the projects that get a deployment for it. */
    async function deployedBy(files: object): Promise<string[]> {
      const last = async (name: string) => (await n1.api.deployments.list(name)).at(-1).id;
      const before = await Promise.all(names.map(last));
      const commit = repository.push(files);
      for (const name of names) await deployed(name, commit);
      const after = await Promise.all(names.map(last));
      return names.filter((_, i) => before[i] !== after[i]);
    }

    expect(await deployedBy({ "apps/built/version": "2" })).toEqual(["built"]);
    expect(await inside("built-web@1", "cat /version")).toBe("2");
    expect(await deployedBy({ "shared/motd": "ahoy" })).toEqual(["plain"]);
    expect(await inside("plain-web@1", "cat /motd")).toBe("ahoy");
    expect(await deployedBy({ "README.md": "Our server" })).toEqual([]);
  });

  it.each(["project", "cluster"])(
    "keeps the volume, the paths in place and the .env of a running project, with access to the %s",
    async (access) => {
      const name = `kept-${access}`;
      const model = (version: string) => ({
        name,
        services: {
          web: service({
            env_file: ".env",
            environment: { VERSION: version },
            volumes: ["data:/data", "./library:/library", "./app.conf:/etc/app.conf:ro"],
          }),
        },
        volumes: { data: {} },
      });
      const files = { ".env": "PASSWORD=hunter2\n", "library/a.jpg": "photo", "app.conf": "one" };
      const project = shellProject(cluster, name, model("1"), files);
      await grant(cluster, name);
      await project.ok("flotilla compose up -d");
      const web = `${name}-web@1`;
      await inside(web, "echo rows >/data/rows");
      const before = await runningOf(name);

      const repository = forge.repository(`public-${name}`);
      repository.push({ "compose.yaml": project.read("compose.yaml"), "app.conf": "one" });
      const source = publicly(forge, repository).join(" ");
      await project.ok(`flotilla git follow ${name} ${source} --access ${access} --no-block`);
      const first = await (access === "project" ? confined : settled)(n1.api, name);
      expect(first.state).toBe("current");
      expect(await runningOf(name)).toEqual(before);

      await deployed(name, repository.push({ "compose.yaml": model("2"), "app.conf": "two" }));
      const read = "echo $VERSION $PASSWORD $(cat /data/rows /library/a.jpg) $(cat /etc/app.conf)";
      expect(await inside(web, read)).toBe("2 hunter2 rows photo two\n");
      await inside(
        web,
        "echo more >>/data/rows; echo new >/library/b.jpg; echo ed >>/library/a.jpg",
      );
      expect(["library/b.jpg", "app.conf", ".env"].map(project.read)).toEqual([
        "new\n",
        "one",
        files[".env"],
      ]);

      // A manual rollback stays in effect until following is resumed.
      await project.ok("flotilla compose rollback");
      const status = await n1.ok("git", "status", name);
      expect(status).toMatch(/^State: +paused$/m);
      expect(await inside(web, "echo $VERSION")).toBe("1\n");
      await n1.ok(...hinted(status, "git resume"));
      expect(await inside(web, "echo $VERSION $PASSWORD")).toBe("2 hunter2\n");
    },
  );
});
