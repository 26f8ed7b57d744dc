import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { canRunSystemdServer, SystemdServer } from "../migrate/systemd-server.js";
import { untilFinished } from "../support.js";

const LONG = { timeout: 600_000 };
const WEB_SERVER = `[Unit]
ConditionPathExists=/run/may-start
[Service]
ExecStart=/usr/local/bin/node -e "http.createServer((_, response) => response.end('my site')).listen(80)"
[Install]
WantedBy=multi-user.target
`;
const ROUTED_UNIT = `[Service]
ExecStart=/bin/sleep 1000
[X-Flotilla]
Ingress=wiki.test 8000 tls=off
`;

describe.runIf(canRunSystemdServer)("a web server on the host", LONG, () => {
  it("keeps its port while it is stopped and across a reboot, until it is disabled", async () => {
    const server = untilFinished(await SystemdServer.start());
    const page = async () => {
      const { output } = await server.attempt(
        `node -e "fetch('http://127.0.0.1/').then((one) => one.text()).then(console.log)"`,
      );
      return output;
    };
    const expectRefusal = () =>
      waitFor("the refusal", async () => {
        const { output } = await server.attempt("flotilla start /srv/wiki.service");
        return output.includes("systemctl disable --now site.service");
      });

    await server.installFlotilla();
    server.write({ "site.service": WEB_SERVER, "wiki.service": ROUTED_UNIT });
    await server.sh(`cp /srv/site.service /etc/systemd/system
      touch /run/may-start
      systemctl enable --now site`);
    await waitFor("the site", async () => (await page()).includes("my site"));
    await expectRefusal();

    // The server does not come up at this boot, so the port is free.
    await server.reboot();
    await expectRefusal();
    expect(await page()).toContain("ECONNREFUSED");
    await server.sh("touch /run/may-start; systemctl start site");
    await waitFor("the site", async () => (await page()).includes("my site"));

    await server.sh("systemctl disable --now site.service");
    await server.sh("flotilla start /srv/wiki.service");
    await waitFor("ingress", async () => (await page()).includes("No route matches"));
  });
});
