import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const HOME = "networks: { home: { ipam: { config: [{ subnet: 172.20.0.0/24 }] } } }";
const LAN = `networks:
  lan:
    driver: macvlan
    driver_opts: { parent: eth0.50, macvlan_mode: vepa }
    ipam:
      config:
        - { subnet: "fd00::/64" }
        - { subnet: 192.168.1.0/24, gateway: 192.168.1.254, ip_range: 192.168.1.192/27, aux_addresses: { nas: 192.168.1.193 } }`;
const FIXED = "networks: { home: { ipv4_address: 172.20.0.2 } }";

it("converts a subnet, a fixed address and a MAC address", async () => {
  const { model, of, notices } = await convert(
    web(
      `${FIXED}\nmac_address: 02:42:AC:11:00:02\ndeploy: { update_config: { order: start-first } }`,
      HOME,
    ),
  );
  expect(model("web").container.networks).toMatchObject([
    {
      ip: "172.20.0.2",
      mac: "02:42:ac:11:00:02",
      pool: { subnet: "172.20.0.0/24", gateway: "172.20.0.1" },
    },
  ]);
  expect(of("web").update.surge).toBe(false);
  expect(notices.map(({ key }) => key)).toEqual(["services.web.deploy.update_config.order"]);
});

it("converts a macvlan network, on which ports need no publishing", async () => {
  const { model, notices } = await convert(web("networks: [lan]\nports: ['53:53']", LAN));
  const { networks, publishedPorts } = model("web").container;
  expect(networks[0].pool).toEqual({
    subnet: "192.168.1.0/24",
    gateway: "192.168.1.254",
    ipRange: "192.168.1.192/27",
    reserved: ["192.168.1.193"],
    driver: "macvlan",
    parent: "eth0.50",
    mode: "vepa",
  });
  expect(publishedPorts).toEqual([]);
  expect(notices.map(({ key }) => key)).toEqual([
    "networks.lan.ipam.config[0]",
    "services.web.ports",
  ]);
});

it.each([
  [FIXED, "networks: { home: }", /ipv4_address: the network home has no subnet/],
  [`${FIXED}\nscale: 2`, HOME, /ipv4_address: several replicas/],
  [`${FIXED}\ndeploy: { mode: global }`, HOME, /ipv4_address: several replicas/],
  [FIXED.replace("0.2", "0.2/24"), HOME, /ipv4_address: "172.20.0.2\/24" is not an IPv4 address/],
  [FIXED.replace("0.2", "1.2"), HOME, /172.20.1.2 is not an address of 172.20.0.0\/24/],
  [FIXED, HOME.replace("/24", ""), /networks.home: "172.20.0.0" is not a usable subnet/],
  [FIXED, HOME.replace("172.20.0.0/24", "'172.20.0.0/24,internal=true'"), /not a usable subnet/],
  [
    "networks: [lan]",
    LAN.replace("parent: eth0.50, ", ""),
    /networks.lan: macvlan needs .* parent/,
  ],
  ["networks: [lan]", LAN.replace(/ {4}ipam.*/s, ""), /networks.lan: the network needs a subnet/],
  ["mac_address: 02-42-ac-11-00", "", /mac_address: .* is not a unicast MAC address/],
  ["mac_address: 02:42:ac:11:00:02\nnetwork_mode: host", "", /mac_address: network_mode is host/],
])("refuses %j %j", async (keys, rest, message) => {
  await expect(convert(web(keys, rest))).rejects.toThrow(message);
});

it("leaves out a subnet that a limited credential may not choose, unless an address needs it", async () => {
  const limited = (keys: string) => convert(web(keys, HOME), {}, { subnets: "not-allowed" });
  expect((await limited("networks: [home]")).of("web").content).toContain("Network=shop_home\n");
  expect((await limited(FIXED)).of("web").content).toContain("subnet=172.20.0.0/24");
});

/** The output of commit bf76287f for {@link PUBLISHED}. */
const DEPLOYED = `[Unit]
Description=Compose service web of project shop

[Container]
Image=localhost/web
Pull=missing
Network=shop_home:alias=www
NetworkAlias=web
PublishPort=8080:80
PublishPort=8443:443
PublishPort=53/udp
NoNewPrivileges=false

[X-Flotilla]
Spread=flotilla.machine

[X-Compose]
Format=3
Project=shop
Service=web
`;
const PUBLISHED = `networks: { home: { aliases: [www] } }
ports: ["8080:80", "0.0.0.0:8443:443", "0.0.0.0::53/udp"]`;

it("opens a deployed service's ports over IPv6 only with a change, and says so", async () => {
  const over = (deployed: string, keys: string) =>
    convert(web(keys, HOME), {}, { deployed: new Map([["shop-web@.service", deployed]]) });
  expect((await over(DEPLOYED, PUBLISHED)).of("web").content).toBe(DEPLOYED);

  const changed = await over(DEPLOYED, `${PUBLISHED}\nuser: app`);
  expect(changed.model("web").container.labels).toEqual({ "flotilla.ipv6-ports": "yes" });
  expect(changed.notices).toMatchObject([
    { kind: "warning", key: "services.web.ports", message: expect.stringContaining("IPv6") },
  ]);
  const { content } = changed.of("web");
  expect((await over(content, `${PUBLISHED}\nuser: other`)).notices).toEqual([]);
  const closed = await over(content, `${PUBLISHED.replace("8080", "0.0.0.0:8080")}\nuser: app`);
  expect(closed.model("web").container.labels).toEqual({});
});
