import { readNetworkLabel } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { convert, web } from "./support.js";

const PORT = "ports: ['8090:80']";
const IPV6 = "networks: { default: { enable_ipv6: true } }";
const bridge = (option) =>
  `networks: { default: { driver_opts: { com.docker.network.bridge.${option} } } }`;

async function converted(keys, rest, options = {}) {
  const { of, model, notices } = await convert(web(keys, rest), {}, options);
  const { content } = of("web");
  const { labels, networks } = model("web").container;
  return {
    content,
    networks,
    ports: content.match(/(?<=^PublishPort=).*/gm),
    opensIpv6: "flotilla.ipv6-ports" in labels,
    on: (network) => readNetworkLabel(labels, network),
    warnings: notices
      .filter(({ kind }) => kind === "warning")
      .map(({ key, message }) => `${key}: ${message}`)
      .join("\n"),
  };
}

describe("enable_ipv6", () => {
  it("leaves published ports closed over IPv6, and says so", async () => {
    const { ports, opensIpv6, warnings } = await converted(PORT, IPV6);
    expect([ports, opensIpv6]).toEqual([["8090:80"], false]);
    expect(warnings).toContain("services.web.ports: they stay closed over IPv6");
  });

  it("also closes the ports that name an IPv6 address, except loopback", async () => {
    const keys = "ports: ['[::]:1:1', '[2001:db8::1]:2:2', '[::1]:3:3', '0.0.0.0:4:4']";
    expect((await converted(keys, IPV6)).ports).toEqual(["[::1]:3:3", "0.0.0.0:4:4"]);
  });

  it.each([
    ["[a, b]", "{ enable_ipv6: true }", false],
    ["[a]", "{ enable_ipv6: true }", true],
    ["[a, b]", "{ enable_ipv6: true, internal: true }", true],
    ["[a, b]", "{ enable_ipv6: false }", true],
  ])("on %s, where b is %s, opens IPv6: %s", async (joined, network, expected) => {
    const { opensIpv6 } = await converted(
      `${PORT}\nnetworks: ${joined}`,
      `networks: { a: {}, b: ${network} }`,
    );
    expect(opensIpv6).toBe(expected);
  });
});

describe("the options of a bridge", () => {
  it("give ports their default address", async () => {
    const keys = "ports: ['8090:80', '53/udp', '192.0.2.1:443:443']";
    expect(await converted(keys, bridge("host_binding_ipv4: 127.0.0.1"))).toMatchObject({
      ports: ["127.0.0.1:8090:80", "127.0.0.1::53/udp", "192.0.2.1:443:443"],
      opensIpv6: false,
      warnings: "",
    });
  });

  it.each([
    ["enable_icc: 'false'", { isolated: true }],
    ["enable_icc: 0", { isolated: true }],
    ["enable_icc: 'true'", {}],
    ["enable_ip_masquerade: 'False'", { noOutbound: true }],
    ["host_binding_ipv4: 0.0.0.0", {}],
  ])("convert %s", async (option, expected) => {
    expect((await converted("", bridge(option))).on("shop_default")).toEqual(expected);
  });

  it.each(["host_binding_ipv4: localhost", "enable_icc: 'no'"])("refuse %s", async (option) => {
    await expect(converted(PORT, bridge(option))).rejects.toThrow(/driver_opts.* is not /);
  });

  it.each([
    ["name: br-iot", "firewall rules", "harmless"],
    ["gateway_mode_ipv4: nat", "machine's addresses", "harmless"],
    ["gateway_mode_ipv4: routed", "machine's addresses", "opens-access"],
    ["inhibit_ipv4: 'true'", "reach the outside", "opens-access"],
  ])("say what %s no longer protects", async (option, text, noticeClass) => {
    const { notices } = await convert(web(PORT, bridge(option)));
    expect(notices).toMatchObject([{ message: expect.stringContaining(text), class: noticeClass }]);
  });
});

it("applies the restrictions of an external network", async () => {
  const joining = (restrictions) =>
    converted(`${PORT}\nnetworks: [proxy]`, "networks: { proxy: { external: true } }", {
      externalNetworks: new Map([["proxy", restrictions]]),
    });
  expect((await joining({})).opensIpv6).toBe(true);
  expect((await joining({ ipv6: true })).opensIpv6).toBe(false);
  expect((await joining({ hostIp: "127.0.0.1" })).ports).toEqual(["127.0.0.1:8090:80"]);
  expect((await joining({ internal: true })).networks).toMatchObject([{ internal: true }]);
});

it.each([
  ["{ a: {}, b: { gw_priority: 10 } }", ["b"]],
  ["{ a: { gw_priority: -1 }, b: {} }", ["b"]],
  ["{ a: {}, b: { gw_priority: 1 }, c: { gw_priority: 2 } }", ["b"]],
  ["{ a: {}, b: {} }", []],
])("gives the default route of %s to %j", async (joined, expected) => {
  const { on } = await converted(
    `networks: ${joined}`,
    "networks: { a: {}, b: {}, c: { internal: true } }",
  );
  expect(["a", "b", "c"].filter((key) => on(`shop_${key}`).gateway)).toEqual(expected);
});

const RESTRICTED = [IPV6, bridge("host_binding_ipv4: 127.0.0.1"), bridge("enable_icc: 'false'")];

it.each(RESTRICTED)("applies %s if it is the only edit", async (network) => {
  const { content } = await converted(PORT, "", { deployed: new Map() });
  const deployed = new Map([["shop-web@.service", content]]);

  const fresh = await converted(PORT, network, { deployed: new Map() });
  expect((await converted(PORT, network, { deployed })).content).toBe(fresh.content);
});

/** Returns the unit that 0.5.0 wrote, whatever the options of its network. */
async function releasedUnit(keys) {
  const { content } = await converted(keys, "", { deployed: new Map() });
  return content.replace(/^Format=.*/m, "Format=3");
}

it("warns that a released unit without ports passes no restriction to other projects", async () => {
  const deployed = new Map([["shop-web@.service", await releasedUnit("")]]);
  expect((await converted("", IPV6, { deployed })).warnings).toContain("projects that join");
});

it.each(RESTRICTED)(
  "restarts no service whose release ignored %s, and warns until it is recreated",
  async (network) => {
    const content = await releasedUnit(PORT);
    const deployed = new Map([["shop-web@.service", content]]);

    const kept = await converted(PORT, network, { deployed });
    expect(kept.content).toBe(content);
    expect(kept.warnings).toContain("--force-recreate");
    expect(kept.warnings).not.toContain("stay closed");

    const recreated = await converted(PORT, network, { deployed, recreates: () => true });
    expect(recreated.content).not.toBe(content);
    expect(recreated.warnings).not.toContain("--force-recreate");
  },
);
