import { expect, it } from "vitest";
import { describeContainer, inspectContainer } from "./index.js";

const UNIT = { name: "web.service", description: "" };
const SECTION = {
  image: "app",
  environment: {},
  labels: {},
  health: {},
  network: "bridge",
  networks: [],
  publishedPorts: [],
  binds: [],
  volumes: [],
};

/** Inspects a running container. `history` is what its machine has reported. */
function inspect(facts, history) {
  const container = { unit: UNIT, status: "running", state: { mainPid: 7, container: history } };
  const usual = { content: "", section: SECTION, config: {}, volumes: [] };
  return inspectContainer(describeContainer(container, { ...usual, ...facts }));
}

it.each([
  ["in this run", { startedAt: 10, oomKilledAt: 20 }, true],
  ["before a restart", { startedAt: 30, oomKilledAt: 20 }, false],
  ["on a machine that reports none", { startedAt: 10 }, undefined],
])("describes an OOM kill %s", (_, history, expected) => {
  expect(inspect({}, history).State.OOMKilled).toBe(expected);
});

it("dates an exit by the end of the run, and not by a later reboot", () => {
  const state = { mainPid: 0, changedAt: 900, container: { startedAt: 10, finishedAt: 20 } };
  const facts = { content: "", section: SECTION, config: {}, volumes: [], exitCode: 3 };
  expect(describeContainer({ unit: UNIT, status: "failed", state }, facts).finishedAt).toBe(20);
});

it.each([
  ["below on-failure:2", "infinity", 1, 1],
  ["when on-failure:2 has refused another", "infinity", 3, 2],
  ["if the limit applies only to a window", "10s", 7, 7],
])("counts the restarts %s", (_, interval, restarts, expected) => {
  const content = `\nRestart=on-failure\nStartLimitIntervalSec=${interval}\nStartLimitBurst=3\n`;
  const container = { unit: UNIT, status: "failed", state: { mainPid: 0, restarts } };
  const facts = { content, section: SECTION, config: {}, volumes: [] };
  expect(inspectContainer(describeContainer(container, facts)).RestartCount).toBe(expected);
});

it("shows the settings that the container has, and none that are unknown", () => {
  const content = "\nRestart=on-failure\nStartLimitBurst=4\nTasksMax=50\nPid=host\n";
  const section = { ...SECTION, addedCapabilities: ["net_admin"] };
  expect(inspect({ content, section }).HostConfig).toMatchObject({
    RestartPolicy: { Name: "on-failure", MaximumRetryCount: 3 },
    PidsLimit: 50,
    PidMode: "host",
    CapAdd: ["CAP_NET_ADMIN"],
  });
  expect(inspect({ content: "\nRestart=always" }).HostConfig).not.toHaveProperty("RestartPolicy");
});

it.each([
  ["DeviceCgroupRules", null, "DeviceRule=c 1:3 r\nDeviceRule=b 8:* m", ["c 1:3 r", "b 8:* m"]],
  ["Ulimits", null, "Ulimit=nofile=100:200", [{ Name: "nofile", Soft: 100, Hard: 200 }]],
  ["SecurityOpt", null, "SeccompProfile=unconfined", ["seccomp:unconfined"]],
  ["CgroupnsMode", "private", "Cgroup=host", "host"],
  ["UsernsMode", "", "UserNS=host", "host"],
  ["MemorySwap", 0, "MemoryMax=1024", -1],
  ["MaskedPaths", expect.arrayContaining(["/proc/kcore"]), "Privileged=true", []],
])("shows the default of %s, or the unit's value", (field, usual, line, value) => {
  const content = "\nNoNewPrivileges=false\n";
  expect(inspect({ content }).HostConfig[field]).toEqual(usual);
  expect(inspect({ content: content + line }).HostConfig[field]).toEqual(value);
});

it("shows the ports that a stopped container asks for", () => {
  const range = (first, last = first) => ({ first, last });
  const publishedPorts = [
    { ip: "127.0.0.1", host: range(8080, 8081), container: range(80, 81), protocol: "tcp" },
    { host: range(9000, 9009), container: range(90), protocol: "tcp" },
    { container: range(53), protocol: "udp" },
  ];
  const facts = { content: "", section: { ...SECTION, publishedPorts }, config: {}, volumes: [] };
  const details = describeContainer({ unit: UNIT, status: "stopped" }, facts);
  expect(inspectContainer(details).HostConfig.PortBindings).toEqual({
    "80/tcp": [{ HostIp: "127.0.0.1", HostPort: "8080" }],
    "81/tcp": [{ HostIp: "127.0.0.1", HostPort: "8081" }],
    "90/tcp": [{ HostIp: "", HostPort: "9000-9009" }],
    "53/udp": [{ HostIp: "", HostPort: "" }],
  });
});

it("lists a port that is open over IPv6 too", () => {
  const port = { host: 8080, container: 80, count: 1, protocol: "tcp" };
  const attachment = { networks: [], ports: [port], ipv6Ports: [{ ...port, ip: "::" }] };
  const { NetworkSettings, HostConfig } = inspect({ attachment });
  expect(NetworkSettings.Ports["80/tcp"]).toMatchObject([{ HostIp: "0.0.0.0" }, { HostIp: "::" }]);
  expect(HostConfig.PortBindings["80/tcp"]).toHaveLength(1);
});

it("lists a mounted config file, and not the parts of an uploaded directory", () => {
  const files = [
    { options: { target: "/app.conf" } },
    { options: { type: "credential", target: "upload-0-0" } },
  ];
  expect(inspect({ files }).Mounts).toMatchObject([{ Type: "bind", Destination: "/app.conf" }]);
});

it("shows a local path as a bind mount, although a volume tracks its data", () => {
  const volumes = [
    { name: "shop.bind.conf", destination: "/conf" },
    { name: "shop_data", destination: "/data" },
  ];
  expect(inspect({ section: { ...SECTION, volumes } }).Mounts).toMatchObject([
    { Type: "bind", Destination: "/conf" },
    { Type: "volume", Destination: "/data" },
  ]);
});
