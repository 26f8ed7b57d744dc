import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canBackUp, passwordFile } from "../backups/support.js";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { shellProject, updatedWhen } from "./project.js";

let cluster: NetworkCluster;

/** A project with the checkouts r1 to r4, whose a.conf has their name. It fails if that says "broken". */
async function checkouts(name: string, volumes: string[]) {
  const web = {
    image: BUSYBOX,
    command: ["sh", "-c", "! grep broken /etc/a.conf && exec sleep 9999"],
    stop_signal: "SIGKILL",
    restart: "on-failure:2",
    volumes,
    ...updatedWhen("! grep broken /etc/a.conf"),
  };
  const app = shellProject(cluster, name, { services: { web } });
  await app.ok("for r in r1 r2 r3 r4; do mkdir $r; cp compose.yaml $r; printf $r >$r/a.conf; done");
  return {
    ...app,
    up: (checkout: string) => app.ok(`cd ${checkout}; flotilla compose up`),
    seen: (project = name) => app.ok(`flotilla compose -p ${project} exec -T web cat /etc/a.conf`),
    pid: async () => (await cluster.api.unit(`${name}-web@1.service`)).states[0].mainPid,
  };
}

describe.runIf(canBackUp)("a new checkout for each deployment", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    await cluster.loadBusybox();
  }, 300_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it.concurrent("leaves the service alone for run and --no-recreate, and forgets their links", async () => {
    const app = await checkouts("once", ["./a.conf:/etc/a.conf:ro"]);
    await app.up("r1");
    const pid = await app.pid();
    expect(await app.ok("cd r2; flotilla compose run --rm -T web cat /etc/a.conf")).toBe("r2");
    await app.ok("cd r3; flotilla compose up --no-recreate");
    expect([await app.seen(), await app.pid()]).toEqual(["r1", pid]);

    await app.up("r3");
    await app.up("r4");
    const links = (await cluster.api.volumes.list()).filter(
      ({ name, state }) => name.startsWith("once.") && state === "ready",
    );
    expect(links.map(({ path }) => path.split("/").at(-2)).sort()).toEqual(["r1", "r3", "r4"]);
    expect(app.read("r2/a.conf")).toBe("r2");
  });

  it.concurrent.each([
    ["entered", "cd current; flotilla compose up"],
    ["named", "flotilla compose -f current/compose.yaml up"],
  ])("returns to the earlier one after a failure or a rollback, if it is %s", async (name, up) => {
    const app = await checkouts(name, ["./a.conf:/etc/a.conf:ro"]);
    await app.ok(`ln -s r1 current; ${up}`);
    const failed = await app.run(`printf broken >r2/a.conf; ln -sfn r2 current; ${up}`);
    expect(failed.stderr).toContain("rolled back");
    expect(await app.seen()).toBe("r1");

    await app.ok(`rm -r r2; ln -sfn r3 current; ${up}`);
    expect(await app.seen()).toBe("r3");
    expect(await app.up("r3")).toContain("is up to date");
    await app.ok("cd r3; flotilla compose rollback");
    expect(await app.seen()).toBe("r1");
  });

  it.concurrent("gives a writable configuration file too, unless that would lose a write", async () => {
    const app = await checkouts("written", ["./a.conf:/etc/a.conf"]);
    const write = "flotilla compose exec -T web sh -c 'printf + >>/etc/a.conf'";
    await app.up("r1");
    await app.up("r2");
    expect(await app.seen()).toBe("r2");

    const refused = await app.run(`cd r3; ${write}; flotilla compose up`);
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringContaining("r2/a.conf has changed"),
    ]);
    await app.ok(`cp r2/a.conf r3; cd r3; flotilla compose up; ${write}`);
    expect(app.read("r3/a.conf")).toBe("r2++");

    await app.ok("cd r4; sed -i 's,:/etc/a.conf,&:ro,' compose.yaml; flotilla compose up");
    expect(await app.seen()).toBe("r4");
  });

  it.concurrent("recreates nothing for new data, and lets only up follow moved data", async () => {
    const app = await checkouts("inbox", ["./incoming:/data:ro", "./db:/db"]);
    await app.ok("cd r1; mkdir incoming; touch incoming/a; flotilla compose up; touch incoming/b");
    const pid = await app.pid();
    expect(await app.up("r1")).toContain("is up to date");

    const { stderr } = await app.run("mv r1 moved; cd moved; flotilla compose run --rm web true");
    expect(stderr).toContain("run flotilla compose up first");
    expect(await app.pid()).toBe(pid);
    await app.ok(
      "cd moved; flotilla compose up; flotilla compose run --rm web cp /data/b /db; ls db/b",
    );
  });

  it("needs no earlier one for a restart, a backup, a checkpoint or a copy", async () => {
    const app = await checkouts("pruned", ["./a.conf:/etc/a.conf", "./key:/key:ro"]);
    await app.ok("touch key; for r in r1 r2 r3; do ln -s ../key $r/key; done");
    await app.up("r1");
    await app.up("r2");
    await app.ok("rm -r r1; cd r2; flotilla compose restart");
    expect(await app.seen()).toBe("r2");

    const settings = ["--password-file", passwordFile(cluster), "--schedule=2099-01-01"];
    await cluster.ok("backup", "configure", join(cluster.root, "repository"), ...settings);
    expect(await app.ok("flotilla backup run 2>&1")).not.toContain("is missing");
    await app.ok("cd r3; flotilla compose up --checkpoint");
    await app.ok("cd r3; flotilla compose -p pruned-try up --from pruned");
    expect(await app.seen("pruned-try")).toBe("r3");
  });
});
