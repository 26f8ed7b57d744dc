import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { script, testProject } from "./test-project.js";

let cluster: NetworkCluster;

const VOLUMES = { volumes: { data: {} } };
const DATA = { volumes: ["data:/data"] };
const sh = (text: string, more = {}) => ({ command: ["sh", "-c", text], ...more });
const job = (text: string, triggers: object, more = {}) =>
  sh(text, { image: BUSYBOX, triggers, ...DATA, ...more });

describe.runIf(canRunNetworkCluster).concurrent("on one machine", { timeout: 600_000 }, () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  }, 180_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("runs pre_start hooks only if their service is recreated or was stopped", async ({
    expect,
  }) => {
    const shop = testProject(cluster, "shop");
    const hooks = [sh("printf a >>/data/log"), sh('printf "$MARK" >>/data/log')];
    const write = (more = {}) => {
      const keys = { ...DATA, environment: { MARK: "b" }, pre_start: hooks, ...more };
      shop.write({ web: script("printf W >>/data/log; exec sleep 1000", keys) }, VOLUMES);
    };
    let seen = "";
    /** Expects what has been added to the log since the last call. */
    const expectRuns = async (added: string) => {
      seen += added;
      const read = () => shop.ok("exec", "web", "cat", "/data/log");
      await expect.poll(read, { timeout: 60_000 }).toBe(seen);
    };

    write();
    await shop.ok("up");
    await expectRuns("abW");
    await shop.ok("up");
    await shop.ok("run", "--rm", "--no-recreate", "web", "true");
    await expectRuns("");
    await shop.ok("restart");
    await expectRuns("W");
    await shop.ok("restart", "web");
    await expectRuns("W");
    expect((await cluster.flotilla("compose", "-p", "shop", "restart")).code).toBe(0);
    await expectRuns("W");
    await shop.ok("stop");
    await shop.ok("start");
    await expectRuns("abW");

    // No hook inherits this key.
    write({ tty: true });
    await shop.ok("up", "--no-deps", "web");
    await expectRuns("abW");
    await shop.ok("stop");
    await shop.ok("up");
    await expectRuns("abW");
    await shop.ok("up", "--force-recreate", "web");
    await expectRuns("abW");

    hooks[1] = sh("printf c >>/data/log");
    write({ tty: true });
    await shop.ok("up");
    await expectRuns("acW");
    await shop.ok("up", "--scale", "web=2");
    await expectRuns("W");

    // The service has stopped for the hook that fails, and the next attempt brings it back.
    await shop.ok("up");
    hooks[1] = sh("exit 3");
    write({ tty: true });
    expect((await shop.run("up")).code).toBe(1);
    hooks[1] = sh("true");
    write({ tty: true });
    await shop.ok("up");
    await shop.ok("exec", "web", "true");
  });

  it("starts no service whose hook has failed", async () => {
    const blog = testProject(cluster, "blog");
    const web = (text: string, more = {}) => ({
      web: script("exec sleep 1000", { pre_start: [sh(text)], ...more }),
    });
    blog.write(web("true", { scale: 0 }));
    await blog.ok("up");

    blog.write(web("echo no schema; exit 3"));
    const failed = await blog.run("up");
    expect(failed.code).toBe(1);
    expect(failed.stdout + failed.stderr).toMatch(/web-pre_start-0.*no schema/s);
    expect(await blog.ok("ps", "-q")).toBe("");

    blog.write(web("true"));
    await blog.ok("up");
    await blog.ok("exec", "web", "true");
  });

  it("runs a manual job only on request, after the jobs that it depends on", async () => {
    const tools = testProject(cluster, "tools");
    const after = (name: string) => ({
      depends_on: { [name]: { condition: "service_completed_successfully" } },
    });
    const manual = { manual: true };
    const jobs = {
      prepare: job("echo prepared; printf p >>/data/log", manual, { depends_on: ["db"] }),
      dump: job("cat /data/log", manual, after("prepare")),
      broken: job("exit 7", manual),
      blocked: job("echo ran", manual, after("broken")),
    };
    tools.write({ db: script("exec sleep 1000") }, { ...VOLUMES, jobs });
    await tools.ok("up");
    await tools.ok("down");

    expect(await tools.ok("run", "dump")).toBe("p");
    await tools.ok("exec", "db", "true");
    await tools.ok("up");
    expect(await tools.ok("run", "dump")).toBe("pp");
    expect(await tools.run("run", "blocked")).toMatchObject({ code: 7, stdout: "" });
    expect(await tools.ok("ps", "-aq")).toBe("tools-db@1.service\n");
    expect((await tools.run("up", "dump")).stderr).toContain("flotilla compose run dump");

    const withoutFile = await cluster.flotilla("compose", "-p", "tools", "run", "dump");
    expect(withoutFile.stderr).toContain("cannot run the job dump without its Compose file");
  });

  it("runs a scheduled job at its times, and by hand only if it allows that", async ({
    expect,
  }) => {
    const cron = testProject(cluster, "cron");
    const jobs = {
      tick: job("touch /data/ticked", { schedule: ["* * * * *"], manual: false }),
      check: job("ls /data", { schedule: [{ cron: "0 0 29 2 *", timezone: "Asia/Tokyo" }] }),
    };
    cron.write({}, { ...VOLUMES, jobs });
    await cron.ok("up");
    for (const verb of ["run", "restart"]) {
      expect((await cron.run(verb, "tick")).stderr).toContain("it has manual: false");
    }
    const check = () => cron.ok("run", "check");
    await expect.poll(check, { timeout: 240_000, interval: 5_000 }).toBe("ticked\n");
  });

  it("skips an image that was never built with push --ignore-missing", async () => {
    const site = testProject(cluster, "site");
    site.write({ web: { image: "127.0.0.1:5999/web", build: "." } });
    expect((await site.run("push")).code).toBe(1);
    expect(await site.run("push", "--ignore-missing")).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("Skipped 127.0.0.1:5999/web"),
    });
  });

  it("applies umask to exec too, and hides a service's name on one network", async () => {
    const lab = testProject(cluster, "lab");
    const hidden = { use_service_name_alias: false, aliases: ["shown"] };
    const services = {
      db: script("umask >/mask; exec sleep 1000", {
        umask: "027",
        networks: { front: hidden, back: null },
      }),
      outer: script("exec sleep 1000", { networks: ["front"] }),
      inner: script("exec sleep 1000", { networks: ["back"] }),
    };
    const front = { ipam: { config: [{ subnet: "0.0.0.0/24" }] } };
    lab.write(services, { networks: { front, back: {} } });
    await lab.ok("up");

    expect(await lab.ok("exec", "db", "sh", "-c", "cat /mask; umask")).toBe("0027\n0027\n");
    const lookUp = (from: string, name: string) =>
      lab.run("exec", from, "nslookup", "-type=a", `${name}.`);
    expect((await lookUp("inner", "db")).code).toBe(0);
    expect((await lookUp("outer", "shown")).code).toBe(0);
    expect((await lookUp("outer", "db")).code).not.toBe(0);
  });
});
