import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { FLOTILLA, waitFor } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import { BUSYBOX, canRunNetworkCluster, startNetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";
import { untilFinished } from "../support.js";
import { canRunIngress } from "./pebble.js";

/** The password is "secret". */
const ANN = "ann:$2y$04$rl18llXy1.eDhJZi8/QIJ.QY/HByZWjEuRuNKDVc/U6ZmsyclBG5m";

const FILE = `name: shop
x-server: &server
  image: ${BUSYBOX}
  command: [sh, -c, "mkdir -p /tmp/w/admin /tmp/w/team /tmp/w/sso; for d in . admin team sso; do echo ok >/tmp/w/$$d/index.html; done; exec httpd -f -p 8080 -h /tmp/w"]
  expose: [8080]
  stop_signal: SIGKILL
  deploy: { update_config: { monitor: 2s } }
services:
  sso: *server
  web:
    <<: *server
    x-flotilla:
      ingress:
        - { host: shop.test, tls: "off" }
        - { host: shop.test, path: /admin, tls: "off", basic-auth: admins }
        - { host: shop.test, path: /team, tls: "off", basic-auth: "\${TEAM:-admins}" }
        - host: shop.test
          path: /sso
          tls: "off"
          headers: { X-Note: "a key=b" }
          forward-auth: { service: sso, port: 8080, uri: /index.html }
secrets: { admins: { file: ./admins.txt } }
`;

it.runIf(canRunNetworkCluster && canRunIngress)(
  "protects the routes of a limited project, and of its copy",
  { timeout: 480_000 },
  async () => {
    const cluster = untilFinished(await startNetworkCluster({ machines: 2, workers: 1 }));
    const { api, machines, client } = cluster;
    await cluster.loadBusybox();
    await api.projects.create("shop");
    const grant = { images: ["localhost/busybox"], hosts: ["shop.test"] };
    await api.projects.changeGrants("shop", { grant });
    await api.secrets.set("secret", "team", ANN);
    const { token } = await api.createToken({ name: "ci", role: "deploy", project: "shop" });
    const directory = writeFiles(cluster.root, { "compose.yaml": FILE, "admins.txt": ANN });
    const file = ["compose", "-f", join(directory, "compose.yaml")];
    const limited = (TEAM: string, ...args: string[]) => {
      const [command, ...rest] = [...client.enter, process.execPath, FLOTILLA];
      const [{ addresses, tls }] = machines;
      const env = { FLOTILLA_ENDPOINT: addresses.api, FLOTILLA_TOKEN: token, TEAM };
      const options = { env: { ...env, XDG_CONFIG_HOME: directory }, timeoutMs: 300_000 };
      return run(command, [...rest, "--ca-file", tls.caFile, ...args], options);
    };
    const up = async (team = "") => {
      const { code, stderr } = await limited(team, ...file, "up");
      expect(code, stderr).toBe(0);
    };
    const answers = (url: string, status: number, login?: string) =>
      waitFor(`${status} for ${url}`, async () => {
        for (const { ip } of machines) {
          const curl = ["curl", "-so/dev/null", "-w%{http_code}", `--connect-to`, `::${ip}:`];
          const { stdout } = await cluster.onClient(...curl, ...(login ? ["-u", login] : []), url);
          expect(stdout, ip).toBe(`${status}`);
        }
        return true;
      });

    expect((await limited("team", ...file, "up")).stderr).toMatch(/secret team/);
    await api.projects.changeGrants("shop", { grant: { secrets: ["team"] } });
    await up("team");
    await answers("shop.test/admin/", 401);
    await answers("shop.test/admin/", 200, "ann:secret");
    await answers("shop.test/team/", 200, "ann:secret");
    await answers("shop.test/sso/", 200);

    await cluster.ok(...file, "-p", "try", "up", "--from", "shop", "--host", "try.test");
    await answers("try.test/admin/", 401);
    await answers("try.test/admin/", 200, "ann:secret");
    await answers("try.test/sso/", 200);
    await cluster.ok(...file, "-p", "try", "stop", "sso");
    await answers("try.test/sso/", 503);
    await answers("shop.test/sso/", 200);

    const { stdout: log } = await limited("", "ingress", "logs", "-n", "1000");
    expect(log).toMatch(/ n2 \S+ ann GET shop.test\/admin\/ 200 /);
    expect(log).not.toContain("try.test");

    await api.projects.changeGrants("shop", { revoke: { secrets: ["team"] } });
    await answers("shop.test/team/", 503, "ann:secret");

    writeFileSync(join(directory, "admins.txt"), ANN.replace("ann", "bob"));
    await up();
    await answers("shop.test/team/", 200, "bob:secret");
    await answers("shop.test/admin/", 401, "ann:secret");

    // The earlier revision has ann's password.
    const back = await limited("", ...file, "rollback");
    expect(back).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("shop.test/admin keeps its present protection"),
    });
    await answers("shop.test/admin/", 200, "bob:secret");
    await answers("shop.test/admin/", 401, "ann:secret");

    expect((await limited("", ...file, "up", "--scale", "web=0")).code).toBe(0);
    await answers("shop.test/admin/", 503, "bob:secret");
    await answers("shop.test/admin/", 401);
  },
);
