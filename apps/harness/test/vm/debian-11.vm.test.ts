// `npm run debian-11 -w @flotilla/harness`. Its kernel, runc, nftables and restic are older than Ubuntu 22.04's.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { waitFor } from "../../src/index.js";
import { busyboxContext, writeFiles } from "../images/support.js";
import { DEBIAN_11 } from "./debian-disk.js";
import { GuestCluster } from "./guest-cluster.js";
import { GUEST_IP, HOUR, SLOW } from "./virtual-machine.js";

const REPORT = `cat /sys/fs/cgroup/memory.max
until wget -qO- peer/motd; do sleep 1; done
for path in /data /read-only /etc /sys/fs/cgroup; do mkdir $$path/new 2>&1 && echo $$path is writable; done`;

const COMPOSE = `name: shop
services:
  web:
    image: localhost/busybox:1
    command: [sh, -c, ${JSON.stringify(`{ ${REPORT}; } >/data/report; exec httpd -f -h /data`)}]
    read_only: true
    volumes: [data:/data, "other:/read-only:ro"]
    ports: ["8080:80"]
    deploy:
      placement: { constraints: [node.hostname==debian] }
      resources: { limits: { memory: 64M } }
  peer:
    image: localhost/busybox:1
    command: httpd -f -h /etc
    deploy:
      placement: { constraints: [node.hostname==manager] }
volumes: { data: {}, other: {} }
`;

const PINNED = "[X-Fleet]\nMachineMetadata=kind=vm\n";
const UNITS = {
  "private.container": `[Container]\nImage=localhost/busybox:1\nExec=sleep 1000\nUserNS=auto\n${PINNED}`,
  "protected.service": `[Service]\nExecStart=/bin/sleep 1000\nProtectSystem=strict\n${PINNED}`,
};

describe("Debian 11 with ufw as a worker", { timeout: HOUR }, () => {
  const cluster = new GuestCluster();
  let files: string;

  beforeAll(async () => {
    const { root } = cluster.site;
    await cluster.start(DEBIAN_11, await buildTestArchive(root));
    files = writeFiles(root, { "compose.yaml": COMPOSE, ...UNITS });
    await Promise.all([
      cluster.manager.ok("image", "build", "-t", "localhost/busybox:1", busyboxContext(root)),
      cluster.vm.sh("sudo ufw allow 22/tcp; sudo ufw --force enable"),
    ]);
  }, HOUR);
  afterAll(() => cluster[Symbol.asyncDispose](), HOUR);

  it("joins, and is told why it has neither ingress nor backups", async () => {
    const printed = await cluster.addGuest("--open-ports", "--set=metadata=kind=vm");
    expect(printed).toMatch(/cannot install caddy: .*https:\/\/caddyserver.com/);
    expect(printed).toMatch(/restic 0.11 is too old: .*https:\/\/restic.net/);
    expect(printed).not.toMatch(/container cannot|cannot reach|trial container failed/);
    const { capabilities } = (await cluster.manager.api.machines()).find(
      ({ ip }) => ip === GUEST_IP,
    );
    expect(capabilities).toEqual(expect.arrayContaining(["containers", "network"]));
    expect(capabilities).not.toContain("ingress");
    expect(capabilities).not.toContain("backups");
  });

  it("runs a Compose application with volumes, a limit and names, and leaves ufw usable", async () => {
    await cluster.ok("compose", "-f", join(files, "compose.yaml"), "up", "-d");
    expect((await cluster.get(`${GUEST_IP}:8080/report`)).trim().split("\n")).toEqual([
      String(64 * 2 ** 20),
      "kept",
      "/data is writable",
      ...["/read-only", "/etc", "/sys/fs/cgroup"].map(
        (path) => `mkdir: can't create directory '${path}/new': Read-only file system`,
      ),
    ]);
    expect(await cluster.vm.sh("uname -r; sudo ufw status; sudo iptables -S INPUT")).toMatch(
      /^5\.10\..*Status: active.*-i flotillav\+ -p udp -m udp --dport 553/s,
    );
  });

  it.each([
    ["private.container", "private.service", "it needs Linux 5.19"],
    ["protected.service", "protected.service", "needs Linux 5.12"],
  ])("refuses %s with the kernel that it needs", async (file, unit, reason) => {
    await cluster.ok("start", "--no-block", join(files, file));
    // The cluster retries the unit, so a second look could find it starting.
    const failure = async () => {
      const { stdout } = await cluster.flotilla("status", unit);
      return /failed/.test(stdout) && stdout;
    };
    expect(await waitFor(unit, failure, SLOW)).toContain(reason);
  });
});
