// biome-ignore-all lint/suspicious/noTemplateCurlyInString: These are Compose's variables.
import { loadProject } from "@flotilla/compose";
import { expect, it } from "vitest";
import { bind, dockerContainer } from "../../../../test/docker-container.js";
import { folderWith } from "../../../../test/folder.js";
import { declaredVolumes } from "../../data/volume-uses.js";
import { envText } from "../../journal/folders.js";
import { findDrift } from "../drift.js";
import { composeText } from "./compose-text.js";
import { containerService, unstatableOptions } from "./container-service.js";
import { runningProject } from "./running-project.js";

const OWN = { "com.docker.compose.project": "shop" };
const NETWORK = {
  Name: "shop_default",
  Driver: "bridge",
  Internal: false,
  Labels: OWN,
  IPAM: { Config: [{ Subnet: "10.9.0.0/24" }] },
};
const volume = (Name, Destination) => ({ Type: "volume", Name, Destination, RW: true });

function observe(service, fields = {}, image = {}) {
  const defaults = { Name: `/shop-${service}-1`, Image: "sha256:1" };
  return { container: dockerContainer(`shop/${service}`, { ...defaults, ...fields }), image };
}

/** Describes containers by a file, and loads that. `model` is the user's file, if there is one. */
async function describeAndLoad(observed, model?, { volumes = [], network = NETWORK } = {}) {
  const directory = folderWith({ "compose.yaml": JSON.stringify(model ?? {}), ".env": "V=v" });
  const sources = model ? [await loadProject({ cwd: directory, name: "shop" })] : [];
  const containers = observed(directory).map(({ container }) => container);
  const engine = { containers, networks: [network], volumes };
  const running = runningProject("shop", observed(directory), sources, engine);
  const { text, variables } = composeText(running, { directory, extensions: {} });
  const folder = folderWith({ "a.yaml": text, "a.env": envText(variables) });
  const options = { files: ["a.yaml"], envFiles: [`${folder}/a.env`], projectDirectory: directory };
  const project = await loadProject({ cwd: folder, ...options });
  return { running, text, project, written: sources[0] };
}

it("describes a container so that nothing differs from it", async () => {
  const image = { Env: ["PATH=/bin"], Cmd: ["serve"], Volumes: { "/data": {} } };
  const web = observe(
    "web",
    {
      Name: "/renamed",
      Config: {
        Env: ["PATH=/bin", 'odd.name=hunter2 "$a"\n\\', "odd_name=no", "EMPTY="],
        Entrypoint: ["sh", "-c"],
        Cmd: ["echo $HOME", ""],
        Labels: { on: "yes", rule: "Host(`a`) ${b}" },
        Hostname: "1e3",
        StopTimeout: 0,
        Healthcheck: { Test: ["CMD", "true"], Interval: 1.5e9, Retries: 2 },
      },
      HostConfig: {
        RestartPolicy: { Name: "on-failure", MaximumRetryCount: 3 },
        PortBindings: { "53/udp": [{ HostIp: "::1", HostPort: "53" }] },
        ExtraHosts: ["six:fd00::1"],
        Memory: 1_024,
        MemorySwap: 4_096,
        NanoCpus: 3e8,
        Ulimits: [{ Name: "memlock", Soft: -1, Hard: -1 }],
        Tmpfs: { "/a": "size=1m", "/b": "" },
        Devices: [{ PathOnHost: "/dev/dri" }],
        DeviceRequests: [{ Count: -1, Capabilities: [["gpu"]] }],
        SecurityOpt: ["no-new-privileges"],
      },
      Mounts: [
        { ...bind("/srv/$a", "/bound"), RW: false },
        volume("shared", "/shared"),
        volume("a".repeat(64), "/data"),
        volume("b".repeat(64), "/scratch"),
      ],
    },
    image,
  );
  const { project, text } = await describeAndLoad(() => [web]);
  expect(findDrift(project, project.services.web, web)).toEqual([]);
  expect(project.volumes.shared).toMatchObject({ name: "shared", external: true });
  expect(text).not.toMatch(/hunter2|PATH/);
});

it("keeps an unchanged service as its file spells it", async () => {
  const same = {
    image: "app",
    environment: { PLAIN: "p", PRIVATE: "${V}" },
    volumes: ["./a:/a"],
    depends_on: { extra: { condition: "service_started", required: false } },
  };
  const model = { services: { same, extra: { image: "app", profiles: ["extra"] } } };
  const { project, written, running } = await describeAndLoad((directory) => {
    const Config = { Env: ["PLAIN=p", "PRIVATE=v"] };
    return [observe("same", { Config, Mounts: [bind(`${directory}/a`, "/a")] })];
  }, model);
  const path = (...keys) => ["services", "same", ...keys];
  expect(running.services).toMatchObject([{ changes: [] }]);
  expect(project.services.same).toEqual(written.services.same);
  expect(project.isRelativePath(path("volumes", 0))).toBe(true);
  expect(project.isFromOutside(path("environment", "PLAIN"))).toBe(false);
  expect(project.isFromOutside(path("environment", "PRIVATE"))).toBe(true);
});

it("takes an edited network or volume from Docker", async () => {
  const model = {
    services: { web: { image: "app", volumes: ["data:/data"] } },
    networks: { default: { internal: true, ipam: { config: [{ subnet: "10.8.0.0/24" }] } } },
    volumes: { data: { driver_opts: { type: "nfs", device: ":/new" } } },
  };
  const { project, running } = await describeAndLoad(
    () => [observe("web", { Mounts: [volume("shop_data", "/data")] })],
    model,
    { volumes: [{ Name: "shop_data", Labels: OWN, Options: null }] },
  );
  expect([...running.resources.changes]).toEqual(["network shop_default", "volume shop_data"]);
  expect(project.volumes).toEqual({ data: { name: "shop_data" } });
  expect(project.networks).toEqual({
    default: { name: "shop_default", ipam: { config: [{ subnet: "10.9.0.0/24" }] } },
  });
});

it("does not wait for a health check that only the file has", async () => {
  const db = { image: "app", healthcheck: { test: "true" } };
  const web = { image: "app", depends_on: { db: { condition: "service_healthy" } } };
  const observed = () => [observe("web"), observe("db")];
  const { project } = await describeAndLoad(observed, { services: { db, web } });
  expect(project.services.web.depends_on).toBeUndefined();
  expect(project.services.db.healthcheck).toBeUndefined();
});

it.each([
  ["network_mode", { NetworkMode: "container:stranger" }],
  ["external_links", { Links: ["/db:/web/db"] }],
  ["security_opt", { SecurityOpt: ['seccomp={"syscalls":[]}'] }],
  ["security_opt", { MaskedPaths: [] }],
  ["logging", { LogConfig: { Type: "syslog" } }],
  ["runtime", { Runtime: "runsc" }],
  ["blkio_config", { BlkioDeviceReadBps: [{}] }],
])("names %s as a setting that Flotilla cannot give", (key, HostConfig) => {
  const { service, unsupported } = containerService(observe("web", { HostConfig }), []);
  expect(unsupported).toEqual([key]);
  expect(service).not.toHaveProperty(key);
});

const BOUND = { type: "none", o: "bind", device: "/mnt/db" };
const SHARE = { type: "nfs", o: "addr=10.0.0.1,ro", device: ":/db" };

/** Describes a project whose volume has these options in its file, and those in Docker. */
function describeVolume(driver_opts, Options, hasFile = true) {
  const services = { web: { image: "app", volumes: ["data:/data"] } };
  return describeAndLoad(
    () => [observe("web", { Mounts: [volume("shop_data", "/data")] })],
    hasFile ? { services, volumes: { data: driver_opts ? { driver_opts } : {} } } : undefined,
    { volumes: [{ Name: "shop_data", Driver: "local", Labels: OWN, Options }] },
  );
}

it.each([true, false])("links a directory that only Docker names (file: %s)", async (hasFile) => {
  const { project, running } = await describeVolume(undefined, BOUND, hasFile);
  expect(declaredVolumes(project)).toMatchObject([{ dockerName: "shop_data" }]);
  expect(running.resources.changes.size).toBe(0);
});

it.each([
  ["a new device", BOUND, null, true],
  ["another server", { ...SHARE, o: "addr=10.0.0.2,ro" }, SHARE, true],
  ["a dropped ro", { ...SHARE, o: "addr=10.0.0.1" }, SHARE, false],
])("keeps Docker's volume despite %s in the file", async (_edit, written, actual, isSwitched) => {
  const { project, running } = await describeVolume(written, actual);
  expect(project.volumes.data.driver_opts).toEqual(actual ?? undefined);
  expect([...running.resources.changes]).toEqual(["volume shop_data"]);
  expect(running.resources.switched.has("volume shop_data")).toBe(isSwitched);
});

it.each(["post_start", "pre_stop"])("keeps a private variable of %s private", async (key) => {
  const hook = { command: "true", environment: { PLAIN: "p", PRIVATE: "${V}" } };
  const model = { services: { web: { image: "app", [key]: [hook] } } };
  const { project, written } = await describeAndLoad(() => [observe("web")], model);
  const path = ["services", "web", key, 0, "environment"];
  expect(project.services.web[key]).toEqual(written.services.web[key]);
  expect(project.isFromOutside([...path, "PLAIN"])).toBe(false);
  expect(project.isFromOutside([...path, "PRIVATE"])).toBe(true);
});

it("leaves the password of a share out of the file", async () => {
  const share = { type: "cifs", o: "username=a,password=hunter2", device: "//nas/db" };
  const { project, text } = await describeVolume(share, share);
  expect(project.volumes.data.driver_opts).toEqual(share);
  expect(text).not.toContain("hunter2");
});

it.each([0, 0o77])("keeps the umask %i", async (Umask) => {
  const web = observe("web", { HostConfig: { Umask } });
  expect((await describeAndLoad(() => [web])).project.services.web.umask).toBe(Umask);
});

it("keeps the cgroup namespace, unlimited swap and a MAC address, and names the rest", async () => {
  const MacAddress = "02:00:00:00:00:01";
  const web = observe("web", {
    networks: ["shop_default", "other"],
    Config: { MacAddress },
    HostConfig: { CgroupnsMode: "host", Memory: 1_024, MemorySwap: -1, CpusetMems: "0" },
  });
  const { services } = (await describeAndLoad(() => [web])).project;
  expect(services.web).toMatchObject({ cgroup: "host", memswap_limit: "-1" });
  expect(services.web.networks.default).toEqual({ mac_address: MacAddress });
  expect(unstatableOptions(web.container)).toEqual(["--cpuset-mems"]);
  expect(unstatableOptions(dockerContainer("web", { Config: { MacAddress } }))).toEqual([
    "--mac-address",
  ]);
});

it.each([
  [{ devices: ["/dev/sda"] }, []],
  [{ devices: ["/dev/sda:/dev/sda:r"] }, ["devices"]],
  [{ devices: ["/dev/sda:/dev/sdb"] }, ["devices"]],
  [{ devices: ["/dev/sda"], cgroup: "host" }, ["cgroup"]],
])("compares %j with a container's device and cgroup namespace", async (keys, changes) => {
  const device = { PathOnHost: "/dev/sda", PathInContainer: "/dev/sda", CgroupPermissions: "mrw" };
  const web = observe("web", { HostConfig: { Devices: [device], CgroupnsMode: "private" } });
  const model = { services: { web: { image: "app", ...keys } } };
  const { running } = await describeAndLoad(() => [web], model);
  expect(running.services).toMatchObject([{ changes }]);
});
