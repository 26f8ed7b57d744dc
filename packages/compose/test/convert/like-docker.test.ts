import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const linesOf = async (keys: string, rest = "") =>
  (await convert(web(keys, rest))).of("web").content.split("\n");
const noticesOf = async (keys: string, rest = "") =>
  (await convert(web(keys, rest))).notices.map(({ key, message }) => `${key}: ${message}`);

it.each(["site/public/", "./site/public", "site//public"])(
  "mounts the subpath %s",
  async (subpath) => {
    const keys = `volumes: [{ type: volume, source: files, target: /www, volume: { subpath: ${subpath} } }]`;
    expect(await linesOf(keys, "volumes: { files: }")).toContain(
      "Volume=shop_files:/www:subpath=site/public",
    );
  },
);

it.each(["../other", "a/../../b", "/etc"])("refuses the subpath %s", async (subpath) => {
  const keys = `volumes: [{ type: volume, source: files, target: /www, volume: { subpath: ${subpath} } }]`;
  await expect(linesOf(keys, "volumes: { files: }")).rejects.toThrow(
    "subpath must be a relative path",
  );
});

it("creates missing system paths, except the kernel's and Docker's socket", async () => {
  const created = ["/etc/timezone", "/dev/shm/transcode", "/run/php-sockets", "/lib/modules"];
  const paths = [...created, "/proc/1", "/sys/class", "/var/run/docker.sock"];
  const lines = await linesOf(`volumes: [${paths.map((path) => `"${path}:/m${path}"`)}]`);
  const commands = lines.filter((line) => line.startsWith("ExecStartPre="));
  expect(commands.map((line) => line.split(" ").at(-1))).toEqual(created);
});

it.each([
  [
    "cap_add: [CHOWN, IPC_LOCK]",
    /^services.web.cap_add: IPC_LOCK needs the machine's user namespace/,
  ],
  ["network_mode: host", /^services.web.network_mode: .* needs the machine's user namespace/],
  ["pid: host", /^services.web.pid: .* needs the machine's user namespace/],
])("says that %j leaves the user namespace, until the file confirms it", async (keys, notice) => {
  expect(await noticesOf(keys)).toEqual([expect.stringMatching(notice)]);
  expect(await noticesOf(`${keys}\nuserns_mode: host`)).toEqual([]);
});

it.each([
  ["privileged: true", "", /web.privileged: .*cgroup stays read-only/],
  ["volumes: [/dev:/dev]", "", /web.volumes.*plugged in later/],
  ["dns: [127.0.0.11, 127.0.0.2, 127.0.0.3]", "", /web.dns: .*127.0.0.2 is the only loopback/],
  [
    "networks: [lan, wan]\ncap_add: [NET_ADMIN]\nuserns_mode: host",
    "networks: { lan: , wan: }",
    /web.networks: .*one interface/,
  ],
  ['network_mode: "service:vpn"', "  vpn: { image: vpn }", /web.network_mode: .*IPC.* with vpn/],
])("says how %j differs from Docker", async (keys, rest, notice) => {
  expect(await noticesOf(keys, rest)).toEqual([expect.stringMatching(notice)]);
});

it("reports no difference that a service does not meet", async () => {
  const keys = "networks: [lan, wan]\ndns: [127.0.0.1, 1.1.1.1]\nvolumes: [/dev/bus:/dev/bus]";
  expect(await noticesOf(keys, "networks: { lan: , wan: }")).toEqual([]);
});

it("keeps the user namespace for capabilities that work in it", async () => {
  expect(
    await noticesOf("cap_drop: [ALL]\ncap_add: [CHOWN, SYS_PTRACE]\nnetwork_mode: host"),
  ).toEqual([]);
});

it.each([
  ["networks: { default: { ipv6_address: 'fd00::2' } }", "", "the service's name"],
  ["use_api_socket: true", "", "flotilla token create"],
  ["volumes: [data:/a]", "volumes: { data: { driver: rclone } }", "bind its absolute path"],
  ["", "networks: { default: { enable_ipv4: false } }", "network_mode: host"],
])("names what to do in place of %j %j", async (keys, rest, hint) => {
  expect((await convert(web(keys, rest)).catch((error) => error)).hint).toContain(hint);
});

const CORRECTED = web(`privileged: true
volumes: ["/etc/timezone:/etc/timezone:ro", "/:/host:ro,rslave"]
healthcheck: { test: "true", start_interval: 1s }`);

/** The output of commit 05786415 for that file. */
const FORMAT_2 = `[Unit]
Description=Compose service web of project shop

[Container]
Image=localhost/web
Pull=missing
Network=shop_default
NetworkAlias=web
Volume=/etc/timezone:/etc/timezone:ro
Volume=/:/host:ro
AddCapability=all
UserNS=host
NoNewPrivileges=false
SeccompProfile=unconfined
HealthCmd=["CMD-SHELL","true"]

[Service]
ExecStartPre=/bin/sh -c "test -e \\"$$0\\" || mkdir -p \\"$$0\\"" /

[X-Flotilla]
Spread=flotilla.machine

[X-Compose]
Format=2
Project=shop
Service=web
`;

it("keeps the unit of format 2 until its service changes or is recreated", async () => {
  const over = async (deployed: string, text: string, options = {}) =>
    (
      await convert(text, {}, { deployed: new Map([["shop-web@.service", deployed]]), ...options })
    ).of("web").content;
  expect(await over(FORMAT_2, CORRECTED)).toBe(FORMAT_2);
  const current = await over(FORMAT_2, CORRECTED, { recreates: () => true });
  expect(current).toMatch(/start-interval-ms=1000.*\/etc\/timezone\n.*Format=5/s);
  expect(await over(current, CORRECTED.replace("1s", "2s"))).toContain("start-interval-ms=2000");
});

it.each([
  ["options: { max-size: 100m, max-file: '5' }", 100e6, 5],
  ["options: { max-size: 1.5kB }", 1_500, 1],
  ["driver: local, options: { max-size: 1g }", 1e9, 5],
  ["driver: local, options: { max-file: 2 }", 20e6, 2],
])("limits the log with %s", async (logging, bytes, files) => {
  const { model, notices } = await convert(web(`logging: { ${logging} }`));
  expect(model("web").container.labels).toEqual({
    "flotilla.log-max-size": `${bytes}`,
    "flotilla.log-max-file": `${files}`,
  });
  expect(notices).toEqual([]);
});

it("names the logging options that have no effect", async () => {
  expect(await noticesOf("logging: { options: { max-size: lots, tag: web } }")).toEqual([
    expect.stringMatching(/^services.web.logging.options.tag: .*compose logs/),
    expect.stringMatching(/^services.web.logging.options.max-size: .*such as 10m/),
  ]);
});

it("adds a line for Docker's socket only if the service names its access", async () => {
  const mount = "volumes: [/var/run/docker.sock:/var/run/docker.sock]";
  const asking = "x-flotilla: { docker-api: read }";
  const plain = await linesOf(mount);
  const added = (await linesOf(`${mount}\n${asking}`)).filter((line) => !plain.includes(line));
  expect(added).toEqual(["DockerApi=read"]);
  expect(await noticesOf(mount)).toEqual([]);
  await expect(linesOf(asking)).rejects.toThrow("does not mount Docker's socket");
});
