import { expect, it } from "vitest";
import { describeContainer, inspectContainer } from "./index.js";

const SECTION = {
  ...{ image: "app", environment: {}, health: {}, network: "bridge" },
  ...{ networks: [], publishedPorts: [], binds: [], volumes: [] },
};

/** Inspects a running container. `history` is what its machine has reported. */
function inspect(facts, history) {
  const unit = { name: "web.service", description: "" };
  const container = { unit, status: "running", state: { mainPid: 7, container: history } };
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
  ["Devices", null, "AddDevice=/dev/fuse"],
  ["Ulimits", null, "Ulimit=nofile=100"],
  ["SecurityOpt", null, "SeccompProfile=unconfined"],
  ["CgroupnsMode", "private", "Cgroup=host"],
])("shows the default of %s unless the unit overrides it", (field, value, line) => {
  const content = "\nNoNewPrivileges=false\n";
  expect(inspect({ content }).HostConfig).toHaveProperty(field, value);
  expect(inspect({ content: content + line }).HostConfig).not.toHaveProperty(field);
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
