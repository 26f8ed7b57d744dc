import { describe, expect, it } from "vitest";
import { convert, load, web } from "./support.js";

describe("umask", () => {
  it.each([
    ["077", 0o77],
    ["0o27", 0o27],
    ['"0027"', 0o27],
    ['"18"', 0o22],
    ["0", 0],
    ["07777", 0o777],
    ["null", undefined],
  ])("%s reaches the unit", async (written, mask) => {
    const { model } = await convert(web(`umask: ${written}`));
    expect(model("web").service.uMask).toBe(mask);
  });

  it.each(["-1", "u=rwx", "0.5", '""', "true", "4294967296"])("refuses %s", async (written) => {
    await expect(load(web(`umask: ${written}`))).rejects.toThrow("umask is not a umask");
  });
});

describe("use_service_name_alias", () => {
  const NETWORKS = "networks: { front: {}, back: {} }";
  const aliasesOf = async (keys: string) => {
    const { model } = await convert(web(keys, NETWORKS));
    return Object.fromEntries(
      model("web").container.networks.map(({ name, aliases }) => [name, aliases.toSorted()]),
    );
  };

  it("removes the service's name from one network only", async () => {
    const keys = "networks: { front: { use_service_name_alias: false, aliases: [shop] }, back: }";
    expect(await aliasesOf(keys)).toEqual({ shop_front: ["shop"], shop_back: ["web"] });
  });

  it("keeps a container_name that equals the service's name", async () => {
    const keys = "container_name: web\nnetworks: { front: { use_service_name_alias: false } }";
    expect(await aliasesOf(keys)).toEqual({ shop_front: ["web"] });
  });

  it("changes no line if it is true", async () => {
    const stated = await convert(web("networks: { default: { use_service_name_alias: true } }"));
    expect(stated.of("web").content).toBe((await convert(web(""))).of("web").content);
  });

  it("refuses a link to a name that does not resolve", async () => {
    const db = "  db: { image: db, networks: { default: { use_service_name_alias: false } } }";
    await expect(convert(web("links: [db]", db))).rejects.toThrow(
      "services.web.links[0]: db has use_service_name_alias: false",
    );
  });
});

describe("a subnet that asks only for a size", () => {
  const NETWORK = "networks: { default: { ipam: { config: [{ subnet: 0.0.0.0/24 }] } } }";

  it("leaves the addresses to the cluster", async () => {
    const { of, notices } = await convert(web("", NETWORK));
    expect(of("web").content).toContain("Network=shop_default\n");
    expect(notices).toMatchObject([{ message: "ignored: Flotilla assigns the addresses" }]);
  });

  it("cannot hold a fixed address", async () => {
    const file = web("networks: { default: { ipv4_address: 10.1.0.2 } }", NETWORK);
    await expect(convert(file)).rejects.toThrow("the network default has no subnet");
  });
});
