import { pino } from "pino";
import { expect, it } from "vitest";
import { startImageState } from "../../../../test/support/image-state.js";
import { unitHash } from "../../../state/writes/registry.js";
import { Names } from "../../names/names.js";
import { nameTable } from "../../names/table.js";
import { servicesOf } from "../services.js";
import { NetworkController } from "./network-controller.js";

const PEER = { endpoint: "10.0.0.1", addresses: [], controlPorts: [], routes: [] };
const ATTACHMENT = { address: "172.27.1.2", networks: [], names: [], links: [], ports: [] };

it("keeps the attachments of a machine without a lease for as long as it is only slow", async () => {
  const state = await startImageState("m1");
  const { store, keys, view, put } = state;
  const { revision: leadership } = await store.put(keys.engine, "m1");
  await put("networkPeer", "m1", PEER);
  for (const machine of ["slow", "dead"]) {
    await put("attachment", `web.service/${machine}`, { ...ATTACHMENT, healthy: true });
  }

  const planner = { slowMachines: () => ["slow"] };
  const controller = new NetworkController({ ...state, planner, log: pino({ level: "silent" }) });
  await controller.run(leadership);
  await controller.run(leadership);
  expect([...view.records.attachment.keys()]).toEqual(["web.service/slow"]);

  planner.slowMachines = () => [];
  await controller.run(leadership);
  expect(view.records.attachment.size).toBe(0);
});

it("keeps the names of a folder's container at one address, also between its runs", async () => {
  const state = await startImageState("m1");
  const { store, keys, view, put } = state;
  const { revision: leadership } = await store.put(keys.engine, "m1");
  await put("networkPeer", "m1", PEER);
  const declare = async (name: string, lines: string) => {
    const content = `[Container]\nImage=app\nNetwork=proxy\n${lines}\n`;
    await put("unit", name, { content, hash: unitHash(content) });
    await put("desired", name, { state: "launched" });
  };
  await declare("app.service", "ContainerName=shop\n[X-Folder]\nName=site");
  await declare("single.service", "");
  const planner = { slowMachines: () => [] };
  const controller = new NetworkController({ ...state, planner, log: pino({ level: "silent" }) });
  await controller.run(leadership);

  const subnet = view.records.subnet.get("m1").value.subnet;
  const networks = [{ name: "proxy", aliases: [], internal: false }];
  const attached = (unit: string, last: number, ...names: string[]) => {
    const address = subnet.replace("0/24", `${last}`);
    return { ...ATTACHMENT, unit, machine: "m1", address, networks, names, healthy: true };
  };
  const single = attached("single.service", 2);
  const lookUp = (name: string, client, ...others) => {
    const local = [client, ...others];
    const names = new Names(nameTable({ view, machineId: "m1", local, dnsOf: () => ({}) }));
    return names.addresses(names.client(client.address), name);
  };
  const [first, second] = [3, 4].map((last) => attached("app.service", last, "shop"));

  const lasting = lookUp("shop", single, first);
  for (const name of ["shop", "app", "systemd-app"]) {
    expect(lookUp(name, single, second)).toEqual(lasting);
    expect(lookUp(name, single)).toEqual(lasting);
  }
  const services = [
    ...servicesOf(view.records.serviceAddress, [single, second], new Set()).values(),
  ];
  expect(services).toEqual([{ address: lasting[0], backends: [second] }]);

  // A server may bind its own name.
  expect(lookUp("shop", second)).toEqual([second.address]);
  expect(lookUp("single", second, single)).toEqual([single.address]);

  await put("desired", "app.service", { state: "loaded" });
  await controller.run(leadership);
  expect(lookUp("shop", single)).toBeUndefined();
  expect(lookUp("shop", single, second)).toEqual(lasting);
});

it("tells the name servers the names of Compose's stopped containers", async () => {
  const state = await startImageState("m1");
  const { store, keys, view, put } = state;
  const { revision: leadership } = await store.put(keys.engine, "m1");
  await put("networkPeer", "m1", PEER);
  const content =
    "[Container]\nImage=app\nNetwork=proxy:alias=web\n[X-Compose]\nProject=shop\nService=web\n";
  for (const unit of ["shop-web@1.service", "shop-web@2.service"])
    await put("unit", unit, { content, hash: unitHash(content) });
  await put("keptIdentity", "shop-web@1.service", { name: "Shop_web_1", addresses: {} });
  const planner = { slowMachines: () => [] };
  const controller = new NetworkController({ ...state, planner, log: pino({ level: "silent" }) });
  await controller.run(leadership);

  const networks = [{ name: "proxy", aliases: ["web"], internal: false }];
  const local = [{ ...ATTACHMENT, unit: "shop-web@2.service", machine: "m1", networks }];
  const names = new Names(nameTable({ view, machineId: "m1", local, dnsOf: () => ({}) }));
  const asked = ["shop-web-1", "shop_web_1", "shop-web-2", "shop-web-3", "web"];
  const client = names.client(ATTACHMENT.address);
  const stopped = asked.filter((name) => names.isStopped(client, name, []));
  expect(stopped).toEqual(["shop-web-1", "shop_web_1"]);
});
