import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { shellProject } from "./project.js";

const IDLE = {
  image: BUSYBOX,
  command: "sleep 1000",
  stop_grace_period: "0s",
  healthcheck: { test: "true" },
  deploy: { update_config: { monitor: "0s" } },
};
const USERS = `ann:$2b$04$abcdefghijklmnopqrstuuyvPXIbu7xe6/CED2DzX8z6Si09MlzlW
bob:$2b$04$bbcdefghijklmnopqrstuurCdKthYL.ipKABKv/rvkMkyvd6GZ.7a
`;

let cluster: NetworkCluster;

/** Runs a script that must succeed, and returns its standard error. */
async function warningsOf(app, script) {
  const { code, stderr } = await app.run(script);
  expect(code, stderr).toBe(0);
  return stderr;
}

describe.runIf(canRunNetworkCluster)("the source of a project", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("replaces a lost folder, also after a key rotation, and only for an admin", async () => {
    const model = {
      services: { web: { ...IDLE, env_file: "web.env", secrets: ["token"] } },
      secrets: { token: { file: "keys/token" } },
    };
    const files = { "web.env": "A=hunter2\r\n", "keys/token": "hunter3" };
    const app = shellProject(cluster, "lost", model, files, { isLimited: true });
    const admin = shellProject(cluster, "admin", {});
    await app.ok("flotilla compose up; echo >>compose.yaml; flotilla compose up");
    const [listed] = JSON.parse(await app.ok("flotilla compose ls --format json"));
    expect(listed.ConfigFiles).toBe(`${app.directory}/compose.yaml`);
    expect(await app.run("flotilla compose checkout copy")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("admin"),
    });

    await admin.ok(`mv ${app.directory} original; flotilla secret key rotate`);
    const printed = await admin.ok("flotilla compose -p lost checkout 'new home'");
    await admin.ok("diff -r original 'new home'");
    const hint = printed.trim().split("\n").at(-1);
    const plan = JSON.parse(await admin.ok(`${hint} -o json`));
    expect(plan.services).toMatchObject([{ service: "web", action: "none" }]);

    const unknown = await admin.run("flotilla compose -p lost checkout old --revision 7");
    expect(unknown.stderr).toMatch(/no files for revision 7.*--revision 1 /s);
    await expect
      .poll(() => admin.ok("flotilla audit"), { timeout: 30_000 })
      .toMatch(/checkout\s+lost\s+ok/);
    const listings = [
      await cluster.api.projects.list(),
      await cluster.api.projects.revisions("lost"),
    ];
    expect(JSON.stringify(listings)).not.toMatch(/hunter|"content"/);
  });

  it("selects services from any directory, and warns in that of another project", async () => {
    const services = {
      app: IDLE,
      debug: { ...IDLE, profiles: ["debug"] },
      metrics: { ...IDLE, profiles: ["metrics"] },
    };
    const notes = shellProject(
      cluster,
      "notes",
      { services },
      { ".env": "COMPOSE_PROFILES=metrics" },
    );
    const wiki = shellProject(cluster, "wiki", { services: { app: { ...IDLE, user: "7" } } });
    const running = async () => {
      const units = await cluster.api.units();
      const own = units.filter(
        (unit) => unit.compose?.project === "notes" && unit.desired === "launched",
      );
      return own.map((unit) => unit.compose.service).sort();
    };
    await notes.ok("flotilla compose --profile '*' up");
    expect(await warningsOf(wiki, "flotilla compose -p notes kill")).toContain(
      "debug keeps running",
    );
    expect(await running()).toEqual(["debug"]);
    await wiki.ok("flotilla compose -p notes --profile debug stop");
    expect(await warningsOf(wiki, "flotilla compose -p notes start")).toBe("");
    expect(await running()).toEqual(["app", "metrics"]);

    expect(await warningsOf(notes, "flotilla compose -p notes up --dry-run")).toBe("");
    expect(await warningsOf(wiki, "flotilla compose -p notes up --dry-run app")).toContain(
      `project notes was deployed from ${notes.directory}, but this command uses the files in ${wiki.directory}`,
    );
  });

  it("names a user who was removed from the file of a route", async () => {
    const web = {
      ...IDLE,
      "x-flotilla": { ingress: "notes.internal 80 basic-auth=users" },
    };
    const model = { services: { web }, secrets: { users: { file: "users.txt" } } };
    const app = shellProject(cluster, "login", model, { "users.txt": USERS });
    await app.ok("flotilla compose create; sed -i /bob/d users.txt");
    expect(await warningsOf(app, "flotilla compose restart")).toBe(
      "warning: web does not get the local changes to secret users; flotilla compose up web sends them\n",
    );
  });

  it("names every other edit that a command does not apply", async () => {
    const volumes = ["./site:/site:ro", "./data:/data", "./live.conf:/live.conf:ro"];
    const model = (more = {}) => ({
      services: {
        web: { ...IDLE, env_file: "web.env", configs: ["main"], volumes },
        db: IDLE,
        tool: { ...IDLE, profiles: ["tools"], ...more },
      },
      configs: { main: { file: "main.conf" } },
      "x-flotilla": { binds: { "./site": "upload", "./data": "pin" } },
    });
    const files = {
      "web.env": "A=1",
      "main.conf": "1",
      "site/a": "1",
      "data/a": "1",
      "live.conf": "1",
    };
    const app = shellProject(cluster, "edits", model(), files);
    await app.ok("flotilla compose --profile tools up");
    expect(await warningsOf(app, "flotilla compose start")).toBe("");

    await app.ok("echo 2 >new; mv new live.conf");
    expect(await warningsOf(app, "flotilla compose start")).toMatch(
      /^warning: web started before \S+live.conf was edited;.*\n$/,
    );
    expect(await warningsOf(app, "flotilla compose restart web")).toBe("");

    await app.ok("echo A=2 | tee web.env main.conf site/a data/a");
    app.write(model({ user: "7" }));
    const web =
      "web does not get the local changes to ./site, config main, its settings (Environment);";
    const tool = "tool does not get the local changes to its settings (User);";
    const pinned = "the edit of ./data/a would not apply";
    const restarted = await warningsOf(app, "cd /; flotilla docker restart edits-web-1");
    for (const text of [web, pinned, "the edits of compose.yaml, web.env are not applied"]) {
      expect(restarted).toContain(text);
    }
    for (const options of ["db", "--no-recreate --accept unapplied-edit"]) {
      const warnings = await warningsOf(app, `flotilla compose up ${options}`);
      for (const text of [web, tool, pinned]) expect(warnings, options).toContain(text);
    }

    const [, hint] = /; (.*) applies them/.exec(restarted);
    await app.ok(`cd /; ${hint}`);
    expect(await warningsOf(app, "flotilla compose --profile tools start")).toBe("");
    expect(
      await warningsOf(app, "echo ']' >>compose.yaml; flotilla compose -p edits start"),
    ).toMatch(/cannot check for edits that are not applied: .*compose.yaml/);
  });
});
