// biome-ignore-all lint/suspicious/noTemplateCurlyInString: These are Compose's variables.
import { describe, expect, it } from "vitest";
import { bind, dockerContainer } from "../../../test/docker-container.js";
import { folderWith } from "../../../test/folder.js";
import { findDrift } from "./drift.js";
import { locateFiles } from "./locate.js";
import { recoverProject } from "./recover-project.js";

/** Recovers the project of a service `web`, whose container has these fields. */
async function recover(
  web,
  fields,
  { top = {}, files = {}, shell = {}, image = {}, ...facts } = {},
) {
  const model = { ...top, services: { web: { image: "app", ...web }, ...top.services } };
  const directory = folderWith({ "compose.yaml": JSON.stringify(model), ...files });
  const observed = {
    container: dockerContainer("shop/web", { Name: "/shop-web-1", ...fields }),
    image,
    ...facts,
  };
  const recovered = await recoverProject({
    name: "shop",
    location: { directory, files: [`${directory}/compose.yaml`], envFiles: [] },
    observed: [observed],
    shell,
    readInside: async (_, path) => `content of ${path}`,
  });
  const { project } = recovered;
  return { ...recovered, drift: findDrift(project, project.services.web, observed) };
}

const withVariables = (...Env) => ({ Config: { Env } });
const withHost = (HostConfig) => ({ HostConfig });
const PROFILE = { SecurityOpt: ['seccomp={"syscalls":[]}'] };
const MASKED = { MaskedPaths: ["/proc/kcore"] };
const published = { HostConfig: { PortBindings: { "80/tcp": [{ HostIp: "", HostPort: "81" }] } } };

describe("the shell's variables", () => {
  it.each([
    [{ environment: { A: "${X:?}" } }, withVariables("A=a $b\nc"), { X: "a $b\nc" }],
    [{ environment: ["X", "UNSET"] }, withVariables("X=1", "UNSET"), { X: "1" }],
    [
      { environment: { A: "$U:$P@db", B: "$U" } },
      withVariables("A=u:p:q@db", "B=u"),
      { U: "u", P: "p:q" },
    ],
    [{ environment: { A: "$$X ${Y:-y}" } }, withVariables("A=$X y"), {}],
    [{ image: "app:${TAG:-1}" }, { Config: { Image: "app:2" } }, { TAG: "2" }],
    [{ ports: ["${PORT:-80}:80"] }, published, { PORT: "81" }],
    [{ volumes: ["${ROOT}/a/:/a:rw"] }, { Mounts: [bind("/srv/a", "/a")] }, { ROOT: "/srv" }],
    [{ mem_limit: "${M:-1g}" }, withHost({ Memory: 1_024 }), { M: "1024" }],
    [{ cpus: "${C:-1}" }, withHost({ NanoCpus: 300_000_011 }), { C: "0.3" }],
    [{ group_add: ["$G"] }, withHost({ GroupAdd: ["44"] }), { G: "44" }],
    [{ user: "$UID:$GID" }, { Config: { User: "7:8" } }, { UID: "7", GID: "8" }],
    [{ command: "serve  -n $N" }, { Config: { Cmd: ["serve", "-n", "3"] } }, { N: "3" }],
  ])("are recovered from %j", async (web, fields, expected) => {
    const { variables, drift } = await recover(web, fields, { shell: { X: "other", Y: "other" } });
    expect([variables, drift]).toEqual([expected, []]);
  });

  it("come from this shell if the container allows several answers", async () => {
    const given = [{ environment: { A: "$X-$Y" } }, withVariables("A=1-2-3")];
    expect((await recover(...given)).drift).toEqual(["variable A"]);
    expect((await recover(...given, { shell: { X: "1", Y: "2-3" } })).drift).toEqual([]);
  });

  it("do not hide an edit of .env", async () => {
    const files = { ".env": "\ufeffX=new\r\n" };
    const { drift } = await recover({ environment: { A: "$X" } }, withVariables("A=old"), {
      files,
    });
    expect(drift).toEqual(["variable A"]);
  });

  it("include the owner's home directory under sudo", async () => {
    const fields = { Mounts: [bind("/home/ann/a", "/a")] };
    const { remembered, drift } = await recover({ volumes: ["~/a:/a"] }, fields, {
      shell: { HOME: "/root" },
    });
    expect([remembered.identity, drift]).toEqual([{ HOME: "/home/ann" }, []]);
  });

  it("include those of secrets", async () => {
    const top = { secrets: { key: { environment: "KEY" } } };
    const { variables } = await recover({ secrets: ["key"] }, {}, { top });
    expect(variables).toEqual({ KEY: "content of /run/secrets/key" });
  });

  it("include one that an env file requires", async () => {
    const options = { files: { ".env": "X=${BASE:?}/x" }, shell: { BASE: "/srv" } };
    const { variables, drift } = await recover(
      { environment: { A: "$X" } },
      withVariables("A=/srv/x"),
      options,
    );
    expect([variables, drift]).toEqual([{ BASE: "/srv" }, []]);
  });
});

it("activates only the profiles of services that have containers", async () => {
  const services = { other: { image: "app", profiles: ["debug"], env_file: "missing.env" } };
  expect((await recover({ profiles: ["live"] }, {}, { top: { services } })).profiles).toEqual([
    "live",
  ]);
});

describe("drift", () => {
  it.each([
    ["image", { image: "app:2" }, {}],
    ["command", {}, { Config: { Cmd: ["old"] } }],
    ["variable REMOVED", {}, withVariables("REMOVED=1")],
    ["label auth", {}, { Config: { Labels: { auth: "on" } } }],
    ["port 81:80/tcp", {}, published],
    ["mount /a", { volumes: ["/new:/a"] }, { Mounts: [bind("/old", "/a")] }],
    ["mount /a", { volumes: ["/a:/a:ro"] }, { Mounts: [bind("/a", "/a")] }],
    ["mount /a", {}, { Mounts: [{ Type: "volume", Name: "shop_a", Destination: "/a" }] }],
    ["network proxy", {}, { networks: ["shop_default", "proxy"] }],
    ["privileged", { privileged: true }, {}],
    ["memory limit", { mem_limit: "1k" }, withHost({ Memory: 2_048 })],
    ["memory limit", {}, withHost({ Memory: 1_024, MemorySwap: 2_048 })],
    ["memswap_limit", { mem_limit: "1k" }, withHost({ Memory: 1_024, MemorySwap: 4_096 })],
    ["cpus", { deploy: { resources: { limits: { cpus: "0.5" } } } }, {}],
    ["pids limit", {}, withHost({ PidsLimit: 10 })],
    ["shm_size", { shm_size: "1g" }, withHost({ ShmSize: 64 << 20 })],
    ["ulimit nofile", { ulimits: { nofile: 9 } }, {}],
    ["security_opt", {}, withHost({ SecurityOpt: ["no-new-privileges"] })],
    ["security_opt", { security_opt: ["seccomp:unconfined"] }, withHost(PROFILE)],
    ["security_opt", { security_opt: ["systempaths=unconfined"] }, withHost(MASKED)],
    ["pid", { pid: "host" }, {}],
    ["ipc", {}, withHost({ IpcMode: "container:abc" })],
    ["group_add", { group_add: [44] }, {}],
    ["tmpfs", { tmpfs: "/a:size=2m" }, withHost({ Tmpfs: { "/a": "size=1m" } })],
    ["ulimit nofile", {}, withHost({ Ulimits: [{ Name: "nofile", Soft: 1, Hard: 2 }] })],
    ["restart", { restart: "always" }, {}],
    ["init", {}, withHost({ Init: true })],
    ["healthcheck", { healthcheck: { interval: "5s" } }, {}],
    ["stop_grace_period", { stop_grace_period: "1m" }, {}],
    ["umask", {}, withHost({ Umask: 0 })],
    ["umask", { umask: "0027" }, withHost({ Umask: 0o77 })],
    ["hostname", {}, { Config: { Hostname: "removed" } }],
    ["container_name", {}, { Name: "/renamed" }],
    ["image", { image: undefined, build: "." }, {}],
    ["gpus", {}, withHost({ DeviceRequests: [{ Count: -1 }] })],
    ["network shop_default", { networks: { default: { aliases: ["new"] } } }, {}],
    ["mount /a", {}, { Mounts: [{ Type: "volume", Name: "a".repeat(64), Destination: "/a" }] }],
    ["tmpfs", {}, withHost({ Mounts: [{ Type: "tmpfs", Target: "/a" }] })],
  ])("is found in %s", async (name, web, fields) => {
    expect((await recover(web, fields)).drift).toEqual([name]);
  });

  it.each([
    [{}, { IpcMode: "shareable", PidsLimit: -1, ShmSize: 64 << 20 }],
    [{ privileged: true }, { Privileged: true, SecurityOpt: ["label=disable"] }],
    [{ cpus: 0.3 }, { NanoCpus: 300_000_011 }],
    [{ mem_limit: "1k" }, { Memory: 1_024, MemorySwap: -1 }],
    [{ security_opt: ["seccomp:./profile.json"] }, PROFILE],
    [{ security_opt: ["systempaths=unconfined"] }, { MaskedPaths: [] }],
  ])("is not Docker's own form of %j: %j", async (web, host) => {
    expect((await recover(web, withHost(host))).drift).toEqual([]);
  });

  it("is not a memory limit that the kernel cannot apply", async () => {
    const { drift } = await recover({ mem_limit: "1k", cpus: 1 }, {}, { dropsMemoryLimits: true });
    expect(drift).toEqual(["cpus"]);
  });

  it("is not what the image or Docker adds", async () => {
    const image = {
      Env: ["PATH=/bin"],
      Cmd: ["serve"],
      User: "www",
      Labels: { by: "us" },
      Volumes: { "/data": {} },
    };
    const fields = {
      Config: { ...image, Image: "app:latest" },
      HostConfig: { CapAdd: ["CAP_NET_ADMIN"] },
      Mounts: [{ Type: "volume", Name: "a".repeat(64), Destination: "/data" }],
    };
    expect((await recover({ cap_add: ["net_admin"] }, fields, { image })).drift).toEqual([]);
  });
});

describe("a project's files", () => {
  const deployed = (directory, files, more = {}) =>
    dockerContainer("shop/web", {
      compose: { "project.working_dir": directory, "project.config_files": files },
      ...more,
    });

  it("are found through Portainer's mounts", () => {
    const portainer = dockerContainer("ui", {
      Config: { Image: "portainer/portainer-ce:lts" },
      Mounts: [bind("/vol", "/data")],
    });
    const files = ["/vol/compose/7/a.yml", "/vol/compose/7/stack.env"];
    const location = locateFiles(
      deployed("/data/compose/7", "/data/compose/7/a.yml"),
      [portainer],
      (path) => files.includes(path),
    );
    expect([...location.files, ...location.envFiles]).toEqual(files);
  });

  it("include the stack.env at the root of a Git stack", () => {
    const files = ["/data/compose/7/app/a.yml", "/data/compose/7/stack.env"];
    const container = deployed("/data/compose/7/app", files[0]);
    const location = locateFiles(container, [], (path) => files.includes(path));
    expect([...location.files, ...location.envFiles]).toEqual(files);
  });

  it.each([
    ["/srv/sub", "sub/a.yml,sub/b.yml", ["/srv/sub/a.yml", "/srv/sub/b.yml"]],
    ["/srv/sub", "../sub/a.yml,../b.yml", ["/srv/sub/a.yml", "/srv/b.yml"]],
    ["/srv", "sub/a.yml", ["/srv/sub/a.yml"]],
  ])("are found in %s from the labels of docker-compose 1: %s", (directory, label, files) => {
    const location = locateFiles(deployed(directory, label), [], (path) => files.includes(path));
    expect(location.files).toEqual(files);
  });
});
