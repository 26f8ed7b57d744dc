import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { canRunIngress } from "../ingress/pebble.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { SLOWLY } from "../standby/support.js";
import { untilFinished } from "../support.js";

/** The password is "secret". */
const ANN = "ann:$2y$04$rl18llXy1.eDhJZi8/QIJ.QY/HByZWjEuRuNKDVc/U6ZmsyclBG5m";
const WAIT_SECONDS = 5;
const SERVE = "cd /tmp; echo shop >index.html; echo orders >admin; exec httpd -f";
const SITE = { host: "shop.test", port: 80, tls: "off" };
const ADMIN = { ...SITE, path: "/admin", "basic-auth": "users" };

it.runIf(canRunNetworkCluster && canRunIngress)(
  "serves again after a failed release, and says for how long clients were refused",
  { timeout: 900_000 },
  async () => {
    const flags = [`--replacement-wait=${WAIT_SECONDS}`];
    const cluster = untilFinished(await startNetworkCluster({ machines: 1, flags }));
    await cluster.loadBusybox();
    const [machine] = cluster.machines;
    const [file, users] = ["compose.yaml", "users"].map((name) => join(cluster.root, name));
    writeFileSync(users, ANN);

    const compose = (...args: string[]) => machine.flotilla("compose", "-f", file, ...args);
    function up(script: string, ingress: object[], retries = 3) {
      const web = {
        image: BUSYBOX,
        command: ["sh", "-c", script],
        stop_signal: "SIGKILL",
        volumes: ["data:/data"],
        healthcheck: { test: "wget -qO- http://127.0.0.1/", interval: "2s", retries },
        "x-flotilla": { ingress },
      };
      const parts = { volumes: { data: {} }, secrets: { users: { file: users } } };
      writeFileSync(file, JSON.stringify({ name: "shop", services: { web }, ...parts }));
      return compose("up");
    }
    async function admin(...options: string[]) {
      const target = ["--connect-to", `::${machine.ip}:`, "shop.test/admin"];
      return (await cluster.onClient("curl", "-sw%{http_code}", ...options, ...target)).stdout;
    }
    async function expectProtectedAdmin() {
      const isServed = async () => (await admin("-uann:secret")) === "orders\n200";
      await waitFor("/admin", isServed, SLOWLY);
      expect(await admin()).toBe("401");
    }

    const first = await up(SERVE, [SITE]);
    expect(first.stdout + first.stderr).not.toMatch(/refuse|error/);

    // A release protects /admin and crashes.
    const crashed = await up("exit 1", [SITE, ADMIN]);
    expect(crashed.stderr).toMatch(
      /web refused clients for \d+ s, because its new container failed/,
    );
    await expectProtectedAdmin();
    expect((await compose("rollback")).stderr).not.toContain("refused");
    await expectProtectedAdmin();

    // A release hangs, as a migration might. The hint ends that.
    const hanging = up("exec sleep 10000", [SITE, ADMIN]);
    const isDown = async () => {
      const { id, phase } = (await cluster.api.deployments.list("shop")).at(-1);
      if (phase !== "running") return false;
      const { containers, refusals } = await cluster.api.deployments.get("shop", id);
      return refusals?.[0].isOngoing && containers[0].status === "unhealthy";
    };
    await waitFor("the outage", isDown, SLOWLY);
    const rolledBack = await machine.flotilla("compose", "-p", "shop", "rollback");
    expect(rolledBack.stderr).toMatch(
      /web refused clients for \d+ s, because its new container failed/,
    );
    expect((await hanging).stdout).toMatch(
      /web: down.*\n +hint: flotilla compose -p shop rollback /,
    );
    await expectProtectedAdmin();

    // A release works, but starts slowly. It has a volume, so it cannot start first.
    const slow = await up(`sleep ${WAIT_SECONDS + 4}; ${SERVE}`, [SITE, ADMIN], 60);
    const restarted = await compose("restart");
    for (const { stderr } of [slow, restarted]) {
      const [, seconds] =
        /refused clients for (\d+) s, because .* slow to start/.exec(stderr) ?? [];
      expect(Number(seconds), stderr).toBeGreaterThanOrEqual(4);
      expect(stderr).not.toContain("start-first");
    }

    const { stderr: history } = await compose("history");
    expect(history.match(/warning: .* slow to start/g)).toEqual([
      expect.stringMatching(/^warning: up at .*: web refused .* and was still down at the/),
      expect.stringMatching(/^warning: revision \d+: web refused/),
      expect.stringMatching(/^warning: restart at .*: web refused/),
    ]);
  },
);
