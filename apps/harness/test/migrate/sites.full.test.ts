import { existsSync } from "node:fs";
import { waitFor } from "@flotilla/test-support";
import { describe, expect, it } from "vitest";
import { assemblePrograms } from "../docker-api/clients.js";
import { untilFinished } from "../support.js";
import { canRunLightServer, LightServer } from "./light-server.js";
import { NOTES } from "./server.js";
import { dockerState, LONG, migrate, notes } from "./sides.js";

const NGINX = "/usr/sbin/nginx";
const QUICK = { stop_signal: "SIGKILL" };
const MAIN_FILE = `daemon off; pid /tmp.pid; error_log stderr; user root; events {}
http { access_log off; resolver 127.0.0.11 valid=1s; include sites/*.conf; }`;

/** As Nginx Proxy Manager writes a site. */
const site = (host: string, container: string) => `server { listen 80; server_name ${host};
  set $server "${container}"; location / { proxy_pass http://$server:80/page; } }`;

/** The name server to which the machine forwards. It prints each question, and knows no name. */
const OUTSIDE = `const socket = require("node:dgram").createSocket("udp4");
socket.on("message", (query, { port, address }) => {
  console.log(query.toString("latin1", 12).replace(/[^\\w-]+/g, "."));
  query.writeUInt16BE(0x8183, 2);
  socket.send(query, port, address);
}).bind(5300, "127.0.0.1", () => console.log("listening"));`;

/** Starts nginx with sites that no label declares. One leads to a manager, which the move stops. */
async function startProxy(server: LightServer): Promise<void> {
  assemblePrograms(server.pathOf("/srv/proxy/programs"), { nginx: NGINX });
  server.write({
    "proxy/Dockerfile": `FROM ${NOTES}\nCOPY programs /\n`,
    "proxy/programs/etc/passwd": "root:x:0:0::/:/bin/sh\n",
    "proxy/programs/etc/group": "root:x:0:\n",
    "proxy/programs/var/lib/nginx/keep": "",
    "proxy/nginx/nginx.conf": MAIN_FILE,
    "proxy/nginx/sites/blog.conf": site("blog.test", "proxy-blog-1"),
    "proxy/nginx/sites/manager.conf": site("manager.test", "proxy-manager-1"),
    "proxy/page": "page",
  });
  await server.sh(`docker build --quiet --network none -t localhost/nginx proxy
    docker tag ${NOTES} localhost/portainer`);
  const web = { image: "localhost/nginx", command: ["/usr/bin/nginx"], ports: ["8080:80"] };
  const services = {
    web: { ...web, ...QUICK, volumes: ["./nginx:/etc/nginx:ro"] },
    blog: notes("blog", { ...QUICK, volumes: ["./page:/www/page:ro"] }),
    manager: notes("manager", { ...QUICK, image: "localhost/portainer" }),
  };
  await server.dockerUp("proxy", { services });
  await server.sh("docker exec proxy-manager-1 touch /www/page");
}

describe.runIf(canRunLightServer)("the user's sites", LONG, () => {
  it.runIf(existsSync(NGINX))("are compared, and one that fails undoes the move", async () => {
    const server = untilFinished(await LightServer.start());
    await startProxy(server);
    // These pages are only in a container's layer, so they do not move.
    await server.dockerUp("wiki", {
      services: { web: notes("wiki", QUICK) },
      networks: { default: { name: "proxy_default", external: true } },
    });
    server.write({ "proxy/nginx/sites/wiki.conf": site("wiki.test", "wiki-web-1") });
    await server.dockerUp("shop", { services: { web: notes("shop", { ports: ["8001:80"] }) } });
    await server.sh(`docker exec wiki-web-1 touch /www/page; docker exec shop-web-1 touch /www/cart
      docker restart proxy-web-1`);
    const before = await dockerState(server);

    const unanswered = await server.fails(`${migrate("from-docker")} --url http://127.0.0.1:9/`);
    expect(unanswered).toMatch(/cannot compare http:\/\/127.0.0.1:9\/: it gives no answer/);
    expect(unanswered).not.toContain("[images]");

    const failed = await server.fails(`${migrate("from-docker")} --url http://shop.test:8001/cart`);
    expect(failed).toContain("Recorded 4 sites: blog.test, manager.test, shop.test, wiki.test");
    expect(failed).toContain("Docker runs the projects again");
    const differing = [...failed.matchAll(/^ +(\S+): status 200 before the move/gm)];
    expect(differing.map(([, url]) => url)).toEqual([
      "http://shop.test:8001/cart",
      "http://wiki.test:8080/",
    ]);
    expect(await dockerState(server)).toBe(before);

    // A site that fails already does not count.
    await server.sh("docker stop wiki-web-1");
    expect(await server.sh(migrate("from-docker"))).toContain("sites: blog.test, manager.test\n");
    const back = await server.sh(`${migrate("to-docker")} --url http://shop.test:8001/`);
    expect(back).toMatch(/Recorded .*blog.test.*shop.test/);
  });

  it("get no outside address for the name of a stopped container", async () => {
    const server = untilFinished(await LightServer.start());
    server.write({ "outside.cjs": OUTSIDE });
    const outside = server.launch("exec /run/node outside.cjs");
    await waitFor("the name server", () => outside.output().includes("listening"));
    const services = {
      proxy: notes("proxy", { ...QUICK, dns_search: ["lan"] }),
      app: notes("app", QUICK),
      named: notes("named", { ...QUICK, container_name: "Own_Name" }),
    };
    server.write({ "shop/compose.yaml": { services } });
    // This gives the names of Compose 1.
    await server.sh(`cd shop; docker compose --compatibility --progress quiet up -d
      docker stop shop_app_1 Own_Name; ${migrate("from-docker")}`);

    const names = "shop_app_1 shop-app-1 shop-app-1.shop_default shop_app_1.lan Own_Name app last";
    const lookUp = (list: string) =>
      server.attempt(`for name in ${list}; do
        flotilla compose -p shop exec -T proxy nslookup $name. || :; done`);
    await lookUp(names);
    await waitFor("the last question", () => outside.output().includes(".last."));
    expect(outside.output()).not.toMatch(/app|own_name/i);

    await server.sh("flotilla compose -p shop start app");
    expect((await lookUp("shop_app_1")).output).toMatch(/Name:\s+shop_app_1\s+Address/);
  });
});
