import { expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { containerService } from "./as-run/container-service.js";
import { addedAddresses, bridgeLimits, withStatedAddresses } from "./port-addresses.js";

const limitsOf = (option, value) =>
  bridgeLimits([{ Name: "bridge", Options: { [`com.docker.network.bridge.${option}`]: value } }]);
const LIMITS = [
  ["ip", limitsOf("host_binding_ipv4", "10.0.0.1"), "10.0.0.1"],
  ["iptables", limitsOf("enable_ip_masquerade", "false"), "127.0.0.1"],
];
const stopped = (HostConfig) =>
  dockerContainer("web", {
    State: { Running: false },
    Config: { ExposedPorts: { "80/tcp": {} } },
    HostConfig,
  });
const ALL = stopped({ PublishAllPorts: true });
const ONE = stopped({ PortBindings: { "80/tcp": [{ HostIp: "", HostPort: "8080" }] } });

it.each(LIMITS)("keeps the ports of docker run private under %s", (_key, limits, address) => {
  for (const original of [ALL, ONE]) {
    const container = withStatedAddresses(original, undefined, limits);
    const { ports } = containerService({ container, image: {} }, []).service;
    expect(ports).toMatchObject([{ target: 80, host_ip: address }]);
    expect(addedAddresses(original, container)).toEqual([expect.stringContaining(address)]);
  }
});

it.each(LIMITS)("refuses a port that a broken file may open under %s", (_key, limits) => {
  expect(() => withStatedAddresses(ONE, "unknown", limits)).toThrow(/limits port|past ufw/);
});

it("leaves a port open that Docker does not limit", () => {
  const container = withStatedAddresses(ALL, undefined, limitsOf("host_binding_ipv4", "0.0.0.0"));
  expect(container.HostConfig.PortBindings).toEqual({ "80/tcp": [{ HostIp: "", HostPort: "" }] });
  expect(addedAddresses(ALL, container)).toEqual([]);
});
