// CI deploys, so nobody else has production's files.

import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { writeFiles } from "../images/support.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { shellProject, updatedWhen } from "./project.js";

const quick = { init: true, ...updatedWhen("true") };
const DEMO = {
  services: {
    db: {
      image: BUSYBOX,
      command: ["sh", "-c", "date >>/data/starts; exec sleep 9999"],
      secrets: ["password"],
      volumes: ["data:/data"],
      ...quick,
    },
    web: {
      build: ".",
      command: "sleep 9999",
      env_file: "web.env",
      secrets: ["password"],
      depends_on: { db: { condition: "service_healthy" } },
      ...quick,
    },
  },
  volumes: { data: {} },
  secrets: { password: { file: "./password.txt" } },
};
const dockerfile = (version: string) => `FROM ${BUSYBOX}\nRUN echo ${version} >/version\n`;
const filesOf = (stage: string) => ({
  "password.txt": `${stage}-password\n`,
  "web.env": `STAGE=${stage}\nDEBUG=no\n`,
  Dockerfile: dockerfile(stage),
});

describe.runIf(canRunNetworkCluster)("a project that CI deploys", { timeout: 400_000 }, () => {
  let cluster: NetworkCluster;
  let ci: ReturnType<typeof shellProject>;
  /** Runs a script with CI's limited credential, in a directory without files. */
  let elsewhere: (script: string) => Promise<string>;

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    ci = shellProject(cluster, "demo", DEMO, filesOf("production"), { isLimited: true });
    await ci.ok("flotilla compose up");
    const empty = writeFiles(cluster.root, {});
    elsewhere = (script) => ci.ok(`cd ${empty}; ${script}`);
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("keeps its database if a colleague runs a console from another checkout", async () => {
    const colleague = shellProject(cluster, "demo", DEMO, filesOf("development"));
    await colleague.ok("flotilla compose run --rm web true");
    const facts = "cat /run/secrets/password; wc -l </data/starts";
    const output = await colleague.ok(`flotilla compose exec -T db sh -c '${facts}'`);
    expect(output).toBe("production-password\n1\n");
  });

  it("moves no data of a running service to create a console's missing dependency", async () => {
    const service = { image: BUSYBOX, command: "sleep 9999", volumes: ["./data:/data"], ...quick };
    const wiki = shellProject(cluster, "wiki", { services: { web: service } }, { "data/a": "" });
    await wiki.ok("flotilla compose up");
    wiki.write({
      services: { web: service, db: service, shell: { image: BUSYBOX, depends_on: ["db"] } },
      "x-flotilla": { binds: { "./data": "pin" } },
    });
    const { stderr } = await wiki.run("flotilla compose run --rm shell true");
    expect(stderr).toContain("cannot create db: these files would move the data of ./data");
    await wiki.ok("flotilla compose exec -T web touch /data/b; test -e data/b");
    const deployments = await cluster.api.deployments.list("wiki");
    expect(deployments.map(({ phase }) => phase)).toEqual(["done"]);
  });

  it("runs a console with the deployed image, variables and secrets", async () => {
    const facts = "cat /version /run/secrets/password; echo $STAGE $DEBUG 100%";
    const output = await elsewhere(
      `flotilla compose -p demo stop db >&2
       flotilla compose -p demo run --rm -e DEBUG=yes web sh -c '${facts}'
       flotilla compose -p demo exec -T db echo started`,
    );
    expect(output).toBe("production\nproduction-password\nproduction yes 100%\nstarted\n");
  });

  it("scales by either command, and records each change", async () => {
    const before = (await cluster.api.projects.revisions("demo")).length;
    await elsewhere("flotilla compose -p demo scale web=3; flotilla scale demo-web@ 2");
    await elsewhere("flotilla destroy demo-web@2");
    const added = (await cluster.api.projects.revisions("demo"))
      .toSorted((a, b) => a.revision - b.revision)
      .slice(before);
    const counts = added.map(({ services }) => services.find((each) => each.service === "web"));
    expect(counts.map(({ replicas }) => replicas)).toEqual([3, 2, 1]);
  });

  it("undoes a destroy of several units with one rollback", async () => {
    const replicas = async () =>
      (await cluster.api.units()).filter(({ name }) => /^demo-web@\d/.test(name)).length;
    await elsewhere("flotilla compose -p demo scale web=3; flotilla destroy 'demo-web@[23]'");
    expect(await replicas()).toBe(1);
    await elsewhere("flotilla compose -p demo rollback");
    expect(await replicas()).toBe(3);
  });

  it("gets staging's image with one grant, and keeps it once staging is gone", async () => {
    const staging = shellProject(cluster, "staging", DEMO, filesOf("tested"), { isLimited: true });
    await staging.ok("flotilla compose up");
    const promote = "flotilla compose up --images-from staging";
    const [, grant] = /an admin can run flotilla (.*)/.exec((await ci.run(promote)).stderr);
    await cluster.ok(...grant.split(" "));
    expect(await ci.ok(`${promote} 2>&1`)).not.toMatch(/Building|Pulling/);

    await staging.ok("flotilla compose down -v");
    await cluster.ok("token", "revoke", "staging");
    await cluster.ok("project", "rm", "staging");
    await ci.ok("flotilla compose down");
    await cluster.ok("image", "prune");
    const version = "flotilla compose up >&2; flotilla compose exec -T web cat /version";
    expect(await ci.ok(version)).toBe("tested\n");
  });
});
