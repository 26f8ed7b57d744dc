import { splitPins, withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { parseUnit, UnitModels } from "../../../state/units/unit-models.js";
import { resolveUnit } from "../../../state/units/unit-resolver.js";
import { leasedNetworks } from "./endpoints.js";
import { addressResolver } from "./resolver.js";

const HOME = "subnet=172.20.0.0/24";
const LAN = "subnet=192.0.2.0/24,gateway=192.0.2.1,driver=macvlan,parent=eth0.50";
const file = (network: string) => `[Container]\nImage=localhost/a\nNetwork=${network}\n`;
const table = (values: object) =>
  new Map(Object.entries(values).map(([key, value]) => [key, { value }]));

function cluster({ networks = [] as string[] } = {}) {
  const peer = { endpoint: "192.0.2.10", addresses: ["192.0.2.10"], routes: ["192.0.2.0/24"] };
  const view = {
    units: new Map(),
    desired: new Map(),
    finished: new Map(),
    states: new Map(),
    isUnreadable: () => false,
    machines: table({ m: { name: "n1" } }),
    records: {
      networkSettings: table({ cluster: { range: "10.210.0.0/16" } }),
      networkPeer: table({ m: peer }),
      networkPool: table({ lan: { pool: LAN } }),
      member: table({ m: { role: "manager" } }),
      project: table({ shop: { grants: { networks } } }),
    },
  };
  const resolver = Object.assign(addressResolver({ view, models: new UnitModels() }), {
    admit: (_, resolve) => resolve(),
  });
  const resolve = (name: string, content: string, submitter = {}) =>
    resolveUnit([resolver], name, content, undefined, submitter);
  async function launch(name: string, network: string): Promise<string> {
    const content = await resolve(name, file(network));
    view.units.set(name, { value: { content, hash: content } });
    view.desired.set(name, { value: { state: "launched" } });
    return content;
  }
  return { resolve, launch };
}

it("pins a network's pool, and keeps its units off machines that cannot run them", async () => {
  const { launch } = cluster();
  await launch("dns.service", `home:ip=172.20.0.2,${HOME}`);
  const joined = await launch("app.service", "home:ip=172.20.0.3");
  expect(splitPins(joined).pins["pool:home"]).toBe(`${HOME},gateway=172.20.0.1`);
  expect(joined).toContain("MachineMetadata=flotilla.network-addresses=yes");
  expect(await launch("hub.service", "lan")).toContain("MachineMetadata=flotilla.parent.eth0=yes");
  for (const network of ["a:mac=02:00:00:00:00:01", "a\nPublishPort=[::1]:80:80"]) {
    expect(await launch("other.service", network)).toContain("network-addresses=yes");
  }
  expect(await launch("plain.service", "a\nPublishPort=80:80")).not.toContain("addresses");
});

it.each([
  ["home:ip=172.20.0.2", "the address 172.20.0.2 is used by dns@1.service"],
  ["home:ip=172.21.0.2", "172.21.0.2 is not an address of 172.20.0.0/24"],
  ["lan:ip=192.0.2.10", "is used by a machine"],
  ["absent:ip=172.21.0.2", "the network absent has no subnet"],
  ["b:subnet=172.20.0.0/16", "overlaps 172.20.0.0/24 of network home"],
  ["b:subnet=10.210.3.0/24", "overlaps the cluster's range"],
  ["lan:subnet=172.22.0.0/24", "was created with other settings"],
  ["home:ip=172.20.0.3\n[X-Fleet]\nGlobal=true", "several replicas"],
])("refuses Network=%s", async (network, message) => {
  const { launch } = cluster();
  await launch("dns@1.service", `home:ip=172.20.0.2,${HOME}`);
  await expect(launch("app.service", network)).rejects.toThrow(message);
});

it("refuses a second instance with an address, but not the next file of the first", async () => {
  const { launch, resolve } = cluster();
  const stored = await launch("dns@1.service", `home:ip=172.20.0.2,${HOME}`);
  await expect(resolve("dns@2.service", stored)).rejects.toThrow("several replicas");
  for (const name of ["dns@.service", "dns@1.service"])
    expect(await resolve(name, stored)).toBe(stored);
});

it("gives a limited caller a macvlan network only with a grant, whatever its pins say", async () => {
  const shop = { project: "shop" };
  const { resolve } = cluster();
  await expect(resolve("a.service", file("lan"), shop)).rejects.toThrow("needs a grant");
  await expect(resolve("a.service", file(`shop_a:${LAN}`), shop)).rejects.toThrow(
    "limited credential",
  );
  const pinned = withPins(file("shop_a"), { "network:container": "required", "pool:shop_a": LAN });
  expect(await resolve("a.service", pinned, shop)).not.toContain("macvlan");
  const granted = cluster({ networks: ["lan"] });
  expect(await granted.resolve("a.service", file("lan"), shop)).toContain("macvlan");
});

it("lets no container of a trial restore take an address on the machines' network", async () => {
  const content = await cluster().launch("hub.service", "lan");
  const starting = { ...parseUnit("hub.service", content), content };
  const networkAddress = table({ "lan/hub.service": { address: "192.0.2.2" } });
  const join = (trial: object) =>
    leasedNetworks({ records: { networkAddress, trial: table(trial) } }, "m", starting);
  expect(await join({})).toMatchObject([{ address: "192.0.2.2" }]);
  await expect(join({ restore: {} })).rejects.toThrow("trial restore");
});
