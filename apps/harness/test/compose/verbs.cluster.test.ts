import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { ONLY_WAITS } from "../support.js";
import { CALLERS, shellProject } from "./project.js";

let cluster: NetworkCluster;

const IDLE = {
  image: BUSYBOX,
  command: ["sleep", "1000"],
  healthcheck: { test: "true", start_period: "1m", start_interval: "200ms" },
};

describe.runIf(canRunNetworkCluster).concurrent("the everyday verbs of flotilla compose", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it("a dead service is an error, and so is a crash loop between its crashes", async () => {
    const crash = { image: BUSYBOX, command: "sh -c 'sleep 3; echo FATAL; exit 1'" };
    const services = {
      dead: crash,
      looping: { ...crash, restart: "unless-stopped" },
      done: { image: BUSYBOX, command: "true" },
    };
    const { ok, run } = shellProject(cluster, "home", { services });
    async function errors() {
      const { findings } = await cluster.api.doctor();
      const own = findings.filter(({ where }) => where.startsWith("home-"));
      return own.map(({ severity, subject, code }) => `${severity} ${subject} ${code}`);
    }
    async function runsAfterTwoCrashes() {
      const [state] = (await cluster.api.unit("home-looping@1.service")).states;
      return state.restarts >= 2 && state.active === "active";
    }

    // An `up` that waits, and sees the first crash, would wait for a recovery until its time limit.
    await ok("flotilla compose up -d --no-wait");
    await waitFor("the third run", runsAfterTwoCrashes);
    expect(await errors()).toEqual([
      "error home-dead-1 unit-failed",
      "error home-looping-1 unit-restarting",
    ]);
    expect(await ok("flotilla compose ps")).toMatch(/restarting \(has crashed \d+ times in a row/);
    expect(await ok("flotilla compose logs --no-log-prefix looping")).toMatch(
      /^(FATAL\nflotilla: exited with code 1\n){2,}(FATAL\n)?$/,
    );
    expect(await run("flotilla doctor")).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("error: home-dead-1: exited with code 1 on n1\n"),
    });

    await ok("flotilla compose stop");
    expect(await errors()).toEqual([]);
  });

  describe.each(CALLERS)("for $caller", ({ prefix, isLimited }) => {
    it("run has the service's volumes, secrets and networks, and its own input and status", async () => {
      const db = { ...IDLE, command: "httpd -f -h /etc" };
      const app = { ...IDLE, depends_on: ["db"], secrets: ["key"], volumes: ["data:/data"] };
      const { ok, run } = shellProject(
        cluster,
        `${prefix}once`,
        { services: { app, db }, secrets: { key: { file: "key" } }, volumes: { data: {} } },
        { key: "secret\n" },
        { isLimited },
      );
      const script =
        "cat - /run/secrets/key; wget -qO- db/motd; id -u; pwd; echo $A; ls -d /data; exit 3";
      const flags = "--rm -e 'A=1 %i $B' -u 7 -w /etc --entrypoint 'sh -c'";
      expect(await run(`echo input | flotilla compose run ${flags} app '${script}'`)).toMatchObject(
        {
          code: 3,
          stdout: "input\nsecret\nkept\n7\n/etc\n1 %i $B\n/data\n",
        },
      );
      expect(await ok("flotilla compose ps -a --format '{{.Name}} {{.State}}'")).toBe(
        `${prefix}once-db-1 running\n`,
      );
    });

    it("stop, cp and start keep the container's files", async () => {
      const web = {
        ...IDLE,
        restart: "always",
        volumes: ["data:/data"],
        labels: { tier: "front" },
      };
      const { ok, read } = shellProject(
        cluster,
        `${prefix}keep`,
        { services: { web }, volumes: { data: {} } },
        { "in/new": "new\n" },
        { isLimited },
      );
      const output = await ok(`flotilla compose up -d >&2
      flotilla compose exec -w /data -e A=a web sh -c 'echo $A >volume; echo b >/layer'
      flotilla compose stop >&2
      flotilla compose ps -q
      flotilla compose cp web:/data out
      flotilla compose cp in web:/etc
      flotilla compose start >&2
      flotilla compose exec -u 7:8 web sh -c 'id -g; cat /layer /etc/in/new'
      flotilla compose ps --format '{{.Service}} {{.Label "tier"}}'`);
      expect(output).toBe("8\nb\nnew\nweb front\n");
      expect(read("out/volume")).toBe("a\n");
    });

    it("the other verbs work on a service without a volume or a dependency", async () => {
      const name = `${prefix}plain`;
      const web = {
        ...IDLE,
        command: "sh -c 'echo serving; exec sleep 1000'",
        stop_signal: "SIGKILL",
      };
      const { run } = shellProject(cluster, name, { services: { web } }, {}, { isLimited });
      const { code, stdout, stderr } = await run(`flotilla compose up
      flotilla compose top; flotilla compose images; flotilla compose ls; flotilla compose history
      flotilla compose restart; flotilla compose logs; flotilla compose kill; flotilla compose rm -f
      flotilla compose create; flotilla compose ps -a; flotilla compose down -v`);
      expect([code, stderr]).toEqual([0, ONLY_WAITS]);
      const expected = [
        ...["is up", "sleep 1000", "localhost/busybox", `${name}\\s+running`, "web-1: restarted"],
        ...["web-1 \\| serving", "web-1: stopped", "web-1: removed", "n1\\s+stopped", "is down"],
      ];
      expect(stdout).toMatch(new RegExp(expected.join(".*"), "s"));
    });
  });
});
