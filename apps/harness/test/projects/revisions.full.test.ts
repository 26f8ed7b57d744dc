// biome-ignore-all lint/suspicious/noTemplateCurlyInString: this is Compose syntax.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { shellProject } from "../compose/project.js";
import { script } from "../compose/test-project.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";

const MANY = Array.from({ length: 500 }, (_, i) => `V${i}=value-${i}\n`).join("");
const idle = (more = {}) => script("exec sleep 1000", more);
const web = (more = {}) =>
  idle({
    image: "localhost/shop-web",
    build: ".",
    env_file: "app.env",
    environment: { URL: "db://${PASSWORD}@db", BOTH: "own" },
    healthcheck: { test: 'test -n "$$TOKEN" -a ! -e /broken', interval: "200ms", retries: 900 },
    ...more,
  });
const db = idle({ volumes: ["data:/data"] });

let cluster: NetworkCluster;
let shop: ReturnType<typeof shellProject>;

/** Writes the project's files for one release. */
function release(version: string, services: object, dockerfile = ""): void {
  const files = {
    "compose.yaml": JSON.stringify({ name: "shop", services, volumes: { data: {} } }),
    Dockerfile: `FROM ${BUSYBOX}\nENV TOKEN=image\nRUN echo ${version} >/version${dockerfile}`,
    "app.env": `${MANY}BOTH=file\nTOKEN='hunter-${version} $a %b'\n`,
    // The builder keeps a copy of the context.
    ".dockerignore": "*.env\n.env\n",
    ".env": `PASSWORD=swordfish-${version}\n`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(shop.directory, name), text);
}

const REPORT = `sh -c 'echo "$(cat /version) $TOKEN $URL $BOTH $V499"'`;
const reportOf = (v: string) => `${v} hunter-${v} $a %b db://swordfish-${v}@db own value-499\n`;
const report = () => shop.ok(`flotilla compose exec -T web ${REPORT}`);
const history = async () => JSON.parse(await shop.ok("flotilla compose history -o json"));
const processes = async () =>
  Object.fromEntries((await cluster.api.states()).map(({ name, mainPid }) => [name, mainPid]));

// The cases build on each other.
describe.runIf(canRunNetworkCluster)("the revisions of a project", { timeout: 240_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    shop = shellProject(cluster, "shop", {});
  }, 240_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("gives private variables to the container, its health check, exec and run", async () => {
    release("1", { web: web(), db, old: idle() });
    await shop.ok("flotilla compose up");
    expect(await report()).toBe(reportOf("1"));
    expect(await shop.ok(`flotilla compose run --rm -e BOTH=given web ${REPORT}`)).toBe(
      reportOf("1").replace("own", "given"),
    );
    await expect.poll(async () => Object.keys(await processes())).toHaveLength(3);
    const before = await processes();
    expect(await shop.ok("flotilla compose up")).toContain("up to date");
    expect(await processes()).toEqual(before);
    expect(await history()).toMatchObject([{ revision: 1, cause: "up" }]);
  });

  it("owns what its file defines", async () => {
    await waitFor("the secret's owner", async () => {
      const { owns } = await cluster.api.projects.get("shop");
      // A one-off that ran long enough to be adopted keeps its name for some minutes.
      const unit = owns.unit.filter((name) => !name.startsWith("shop-web-run-"));
      expect({ ...owns, unit }).toEqual({
        unit: ["shop-db", "shop-old", "shop-web"],
        volume: ["shop_data"],
        network: ["shop_default"],
        image: ["localhost/shop-web"],
        config: ["compose.shop.key"],
        secret: expect.arrayContaining([expect.stringMatching(/^compose\.shop\.env\.web\./)]),
      });
      return true;
    });
  });

  it("records each change, and stores no private value in clear", async () => {
    await shop.ok("flotilla compose exec -T db sh -c 'echo rows >/data/rows'");
    release("2", { web: web({ scale: 2 }), db, added: idle() });
    const output = await shop.ok("flotilla compose up --build --remove-orphans");
    expect(output).toMatch(/update +web +changed: environment/);
    expect(await report()).toBe(reportOf("2"));
    const [first, second] = await history();
    expect(second).toMatchObject({ author: "the unix socket", changed: ["added", "old", "web"] });
    expect(second.services.at(-1)).toMatchObject({ image: "localhost/shop-web", replicas: 2 });
    expect(second.services.at(-1).digest).not.toBe(first.services.at(-1).digest);
    const shown = await shop.ok(
      "flotilla cat shop-web@1; flotilla status shop-web@1; flotilla history shop-web@ -o json; flotilla compose history; flotilla compose convert; flotilla compose up --dry-run -o json",
    );
    expect(shown).toContain("old removed");
    expect(output + shown).not.toMatch(/hunter|swordfish/);
    const holding = (text: string) =>
      spawnSync("grep", ["-rlaFD", "skip", text, cluster.machines[0].data], { encoding: "utf8" });
    expect(holding("BOTH=own").stdout).not.toBe("");
    expect(holding("hunter-").stdout + holding("swordfish-").stdout).toBe("");
  });

  it("restores images, variables, replicas and services, and leaves data alone", async () => {
    const before = await processes();
    await shop.ok("flotilla compose rollback");
    expect(await report()).toBe(reportOf("1"));
    const after = await processes();
    expect(Object.keys(after)).toEqual(["db", "old", "web"].map((s) => `shop-${s}@1.service`));
    expect(after["shop-db@1.service"]).toBe(before["shop-db@1.service"]);
    expect(await shop.ok("flotilla compose exec -T db cat /data/rows")).toBe("rows\n");
    expect((await history()).at(-1)).toMatchObject({ revision: 3, cause: "rollback", restores: 1 });
    expect(await shop.ok("flotilla compose rollback 1")).toContain("already runs revision 1");
  });

  it("undoes an update that hangs, although both commands are interrupted", async () => {
    const interrupt = async (verb: string, isUnderWay: () => Promise<boolean>) => {
      const [program, ...args] = shop.command(`flotilla compose ${verb}`);
      const options = { cwd: shop.directory, env: shop.env, detached: true };
      const child = spawn(program, args, { ...options, stdio: "ignore" });
      const exited = once(child, "exit");
      await waitFor(`${verb} to be under way`, isUnderWay);
      if (child.exitCode === null) process.kill(-child.pid, "SIGINT");
      await exited;
    };
    const phase = async () => (await cluster.api.rollout("shop-web@.service")).phase;
    release("4", { web: web(), db, old: idle() }, " && touch /broken");
    await shop.ok("flotilla compose build");
    await interrupt("up", async () => (await phase()) === "running");
    await waitFor("the new version", async () => (await report()) === reportOf("4"));
    expect((await history()).at(-1)).toMatchObject({ revision: 4, author: "the unix socket" });
    await interrupt("rollback", async () => (await phase()) !== "running");
    await waitFor("the rollback", async () => (await phase()) === "reverted");
    expect(await report()).toBe(reportOf("1"));
  });

  it("keeps the secrets of earlier revisions through later deployments", async () => {
    release("6", { web: web(), db, old: idle() });
    await shop.ok("flotilla compose up --build");
    await shop.ok("flotilla compose rollback 2");
    expect(await report()).toBe(reportOf("2"));
  });

  it("is removed only when it is down, and keeps its volumes", async () => {
    await shop.ok("flotilla project grant shop --host shop.example.com --port 80 --memory 1g");
    expect(await shop.ok("flotilla project ls")).toMatch(/shop\s+3\s+7\s+-\s+1\.0G/);
    expect(await shop.ok("flotilla project revoke shop --memory")).toMatch(/ports: +80\/tcp/);
    expect((await shop.run("flotilla project rm shop")).stderr).toContain("it has the service");
    await shop.ok("flotilla compose down");
    // The next checkpoint would need the variables of the last revision.
    expect(await cluster.api.secrets.list("secret")).toHaveLength(1);
    const refused = await shop.run("flotilla compose rollback 6");
    expect(refused.stderr).toMatch(/web: the secret compose.shop.env.web.\w+ no longer exists/);
    expect(await cluster.api.units()).toEqual([]);
    await shop.ok("flotilla token create ci --role deploy --project shop");
    expect((await shop.run("flotilla project rm shop")).stderr).toContain("token revoke ci");
    await shop.ok("flotilla token revoke ci");
    expect(await shop.ok("flotilla project rm shop")).toContain("volumes are kept: shop_data");
    expect(await cluster.api.projects.list()).toEqual([]);
    expect(await cluster.api.secrets.list("secret")).toEqual([]);
    await shop.ok("flotilla compose up db");
    expect(await shop.ok("flotilla compose exec -T db cat /data/rows")).toBe("rows\n");
    expect(await history()).toMatchObject([{ revision: 1 }]);
  });
});
