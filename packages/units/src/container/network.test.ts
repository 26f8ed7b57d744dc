import { describe, expect, it } from "vitest";
import { loadUnit, parseUnitFile } from "../index.js";

const text = (lines: string) => `[Container]\nImage=localhost/web:1\n${lines}`;
const load = (lines: string, name = "web@1.service") => loadUnit(name, parseUnitFile(text(lines)));

describe("the network keys of a container", () => {
  it("give the default network without a warning if there are none", () => {
    expect(load("").diagnostics).toEqual([]);
    expect(load("").unit?.container).toMatchObject({
      network: "default",
      networks: [{ name: "default", aliases: [], internal: false }],
      instanceNames: ["web-1"],
      requiresNetwork: false,
    });
  });

  it.each([
    ["Network=back.network", "back.network"],
    ["Volume=data.volume:/data", "data.volume"],
    ["Mount=type=volume,source=data.volume,destination=/data", "data.volume"],
  ])("warn that the Quadlet file in %s is not read", (line, file) => {
    const message = `${file} is not read, so its settings do not apply.`;
    expect(load(`${line}\n`).diagnostics).toMatchObject([{ severity: "warning", message }]);
  });

  it("are merged by network, with specifiers expanded and names in lower case", () => {
    const { unit, diagnostics } = load(`Network=front.network:alias=WWW,alias=web-%i
Network=back:internal=true
Network=front:alias=www
NetworkAlias=web
NetworkLink=db:Database
NetworkLink=cache
ContainerName=shop_web
PublishPort=127.0.0.1:8000-8001:80-81/udp
PublishPort=443
`);
    expect(diagnostics).toMatchObject([{ code: "unread-file" }]);
    expect(unit?.container).toMatchObject({
      network: "bridge",
      networks: [
        { name: "front", aliases: ["www", "web-1", "web"], internal: false },
        { name: "back", aliases: ["web"], internal: true },
      ],
      links: [
        { service: "db", alias: "database" },
        { service: "cache", alias: "cache" },
      ],
      instanceNames: ["shop-web", "shop_web"],
      publishedPorts: [
        { ip: "127.0.0.1", host: { first: 8000, last: 8001 }, protocol: "udp" },
        { container: { first: 443, last: 443 }, protocol: "tcp" },
      ],
    });
  });

  it.each([
    ["Network=bridge", true],
    ["NetworkAlias=web", true],
    ["PublishPort=80:80", true],
    ["AddHost=host:host-gateway", true],
    ["[X-Health]\nHTTP=80/", true],
    ["[X-Flotilla]\nService=web\nPort=80", true],
    ["Network=host\n[X-Health]\nHTTP=80/", false],
    ["Network=none", false],
  ])("%j requires a machine with networking: %s", (lines, expected) => {
    expect(load(lines).unit?.container?.requiresNetwork).toBe(expected);
    expect(load(lines, "web@.service").unit?.container?.requiresNetwork).toBe(expected);
  });

  it.each([
    "Network=container:db",
    "Network=db.container",
    "Network=pasta",
    "Network=a b",
    "Network=host:alias=a",
    "Network=a:ip=10.0.0",
    "Network=a:ip6=fd00::2",
    "Network=a:mac=01:00:5e:00:00:01",
    "Network=a:gateway=10.0.0.1",
    "Network=a:subnet=127.0.0.0/24",
    "Network=a:subnet=10.0.0.0/31",
    "Network=a:subnet=10.0.0.0/24,ip=10.0.1.2",
    "Network=a:subnet=10.0.0.0/24,ip=10.0.0.1",
    "Network=a:subnet=10.0.0.0/24,ip=10.0.0.255",
    "Network=a:subnet=10.0.0.0/24,ip=10.0.0.2,reserved=10.0.0.2",
    "Network=a:subnet=10.0.0.0/24,ip-range=10.0.0.0/16",
    "Network=a:subnet=10.0.0.0/24,driver=macvlan",
    "Network=a:subnet=10.0.0.0/24,driver=macvlan,parent=eth0;id",
    "Network=a:subnet=10.0.0.0/24,driver=macvlan,parent=eth0,mode=l2",
    "Network=a:subnet=10.0.0.0/24,driver=ipvlan,parent=eth0,mac=02:00:00:00:00:01",
    "Network=a:alias=",
    "Network=a:internal=maybe",
    "Network=a\nNetwork=host",
    "NetworkAlias=a..b",
    "NetworkLink=db:a:b",
    "PublishPort=80/sctp",
    "PublishPort=70000",
    "PublishPort=1-60000",
    "Network=host\nPublishPort=80",
    "Network=none\nNetworkAlias=a",
    "Network=none\n[X-Health]\nHTTP=80/",
  ])("refuse %j at its line, with a hint", (lines) => {
    const error = load(lines).diagnostics.find(({ severity }) => severity === "error");
    expect(error?.span.start.line).toBe(text(lines).split("\n").length);
    expect(error?.hint).toBeTruthy();
  });
});
