// `npm run debian -w @flotilla/harness`
import { copyFileSync, createReadStream } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { FLOTILLA, waitFor } from "../../src/index.js";
import { writeFiles } from "../images/support.js";
import type { Machine } from "../membership/machines.js";
import { UpdateSite } from "../updates/support.js";
import { DEBIAN_13, installDebian } from "./debian-disk.js";
import {
  createSshKey,
  GUEST_IP,
  HOST_IP,
  HOUR,
  Lan,
  SLOW,
  VirtualMachine,
} from "./virtual-machine.js";

/** An emulated machine stalls, and its clock is slow. After a reboot, it may have to wait this long. */
const TTL = "--machine-ttl=600";

/** The image's web server has the file `/data/boots`, and `/cgi-bin/run?COMMAND`. */
const IMAGE = {
  Dockerfile: `FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
COPY --chmod=755 run /www/cgi-bin/run
RUN ln -s /data/boots /www/index.html && echo hello >/www/hello
`,
  run: '#!/bin/sh\necho; timeout 50 sh -c "$(httpd -d "$QUERY_STRING")"\n',
};

const COMPOSE = `name: shop
services:
  web:
    image: localhost/busybox:1
    init: true
    command: sh -c "cat /proc/sys/kernel/random/boot_id >>/data/boots; sync; exec httpd -f -h /www"
    restart: always
    volumes: [data:/data]
    ports: ["8080:80"]
    deploy:
      placement: { constraints: [node.labels.kind==vm] }
      resources: { limits: { memory: 64M, cpus: "0.5", pids: 50 } }
    x-flotilla: { ingress: web.localhost 80 }
  peer:
    image: localhost/busybox:1
    init: true
    command: httpd -f -h /www
    ports: ["8081:80"]
    deploy:
      placement: { constraints: [node.labels.kind==host] }
  hog:
    image: localhost/busybox:1
    profiles: [hog]
    command: dd if=/dev/zero of=/dev/null bs=100M count=1
    deploy:
      placement: { constraints: [node.labels.kind==vm] }
      resources: { limits: { memory: 32M } }
volumes:
  data:
`;

describe("Debian 13 as a worker", { timeout: HOUR }, () => {
  let site: UpdateSite;
  let lan: Lan;
  let manager: Machine;
  let vm: VirtualMachine;
  let archive: string;
  let file: string;
  const compose = (...args: string[]) =>
    lan.run(
      "env",
      `FLOTILLA_ENDPOINT=unix://${manager.data}/api.sock`,
      process.execPath,
      FLOTILLA,
      "--request-timeout=120",
      "compose",
      "-f",
      file,
      ...args,
    );
  const curl = async (...args: string[]) => (await lan.run("curl", "-sfm", "60", ...args)).stdout;
  // `compose exec` gives a machine 5 s to answer, which an emulated one often misses.
  const exec = (service: "web" | "peer", script: string) => {
    const address = service === "web" ? `${GUEST_IP}:8080` : `${HOST_IP}:8081`;
    return curl(`${address}/cgi-bin/run?${encodeURIComponent(script)}`);
  };
  const bootId = () => vm.sh("cat /proc/sys/kernel/random/boot_id");
  const until = (what: string, read: () => Promise<string>, text: string) =>
    waitFor(what, async () => (await read()).includes(text), SLOW);

  async function expectNetwork() {
    const id = await bootId();
    const ingress = ["-k", "--resolve", `web.localhost:443:${GUEST_IP}`, "https://web.localhost"];
    await until("the published port", () => curl(`${GUEST_IP}:8080`), id);
    await until("ingress", () => curl(...ingress), id);
    await until("the tunnel to the guest", () => exec("peer", "wget -qO- web"), id);
    await until("DNS and the tunnel", () => exec("web", "wget -qO- peer/hello"), "hello");
    await until("NAT", () => exec("web", `wget -qO- ${HOST_IP}:8081/hello`), "hello");
  }

  beforeAll(async () => {
    site = new UpdateSite();
    lan = await Lan.create(site.root);
    archive = await buildTestArchive(site.root);
    const sshKey = createSshKey(site.root);
    const install = (directory) => installDebian(DEBIAN_13, directory, archive, `${sshKey}.pub`);
    vm = new VirtualMachine({ parent: site.root, lan, sshKey, hostname: "debian", install });
    vm.powerOn();
    const flags = ["--name=manager", `--public-ip=${HOST_IP}`, TTL];
    manager = site.add("manager", {
      prefix: lan.prefix,
      flags: [...flags, "--metadata=kind=host", "--network-backend=wireguard"],
    });
    await manager.init();
    const context = writeFiles(site.root, IMAGE);
    copyFileSync("/bin/busybox", join(context, "busybox"));
    await manager.ok("image", "build", "-t", "localhost/busybox:1", context);
    file = join(writeFiles(site.root, { "compose.yaml": COMPOSE }), "compose.yaml");
    await vm.reachable();
  }, HOUR);
  afterAll(async () => {
    await vm?.powerOff();
    await site[Symbol.asyncDispose]();
    // This ends wireguard-go, which outlives the manager.
    await lan.run("ip", "link", "delete", "flotilla-wg");
    await lan[Symbol.asyncDispose]();
  }, HOUR);

  it("has systemd, only cgroup v2 and AppArmor", async () => {
    const facts = await vm.sh(`. /etc/os-release; echo $VERSION_ID; cat /proc/1/comm
      stat -fc %T /sys/fs/cgroup; cat /sys/module/apparmor/parameters/enabled; systemctl is-active apparmor`);
    expect(facts.split("\n")).toEqual(["13", "systemd", "cgroup2fs", "Y", "active"]);
  });

  it("joins as a service", async () => {
    const [token] = /flj1_\S+/.exec(await manager.ok("machine", "token"));
    const flags = `--public-ip=${GUEST_IP} ${TTL} --metadata=kind=vm`;
    // On a busy host, `join` gives up before the emulated daemon is healthy. It is safe to repeat.
    await waitFor("the join", () => vm.sh(`sudo flotillad join ${token} ${flags}`), SLOW);
    await manager.sees("voter up", "worker up");
    // The daemon notifies systemd only after its API has begun to answer.
    const state = () => vm.sh("systemctl is-active flotillad");
    expect(await waitFor("the service", state, SLOW)).toBe("active");
  });

  it("runs a Compose application over the kernel's WireGuard", async () => {
    const result = await compose("up", "-d");
    expect(result, result.stderr).toMatchObject({ code: 0 });
    await expectNetwork();
    expect(await vm.sh("ip -details link show flotilla-wg")).toMatch(/^\s+wireguard /m);
  });

  it("applies limits", async () => {
    const limits = await exec("web", "cd /sys/fs/cgroup; cat memory.max cpu.max pids.max");
    expect(limits.trim().split("\n")).toEqual([String(64 * 2 ** 20), "50000 100000", "50"]);
  });

  it("kills a container that exceeds its memory, and no other", async () => {
    const starts = await curl(`${GUEST_IP}:8080`);
    await compose("up", "-d", "hog");
    await until("the OOM kill", () => vm.sh("sudo dmesg"), "Memory cgroup out of memory: Killed");
    await until("the exit status", async () => (await compose("ps", "-a", "hog")).stdout, "(137)");
    await compose("down", "hog");
    expect(await curl(`${GUEST_IP}:8080`)).toBe(starts);
  });

  it("updates itself", async () => {
    const starts = await curl(`${GUEST_IP}:8080`);
    const { updates } = manager.api;
    await updates.trust(site.key.publicKey.pem);
    await updates.publish(createReadStream(await site.sign("99.0.0", archive)));
    const limits = { rejoinMs: 1_200_000, timeoutMs: HOUR };
    await updates.start({ version: "99.0.0", selector: { kind: "vm" }, ...limits });
    const ended = async () => {
      const { update } = await updates.status();
      return update.phase !== "running" && update;
    };
    expect(await waitFor("the update", ended, SLOW)).toMatchObject({ phase: "done", reason: "" });
    expect(await vm.sh("sudo cat /var/lib/flotilla/update/current/release.json")).toContain(
      "99.0.0",
    );
    await expectNetwork();
    expect((await curl(`${GUEST_IP}:8080`)).startsWith(starts)).toBe(true);
  });

  it("returns from a reboot with its volume", async () => {
    const before = await bootId();
    await vm.reboot();
    await expectNetwork();
    const boots = new Set((await curl(`${GUEST_IP}:8080`)).trim().split("\n"));
    expect([...boots]).toEqual([before, await bootId()]);
  });

  it("works with firewalld, also after its restart", async () => {
    await vm.sh(`sudo firewall-offline-cmd --add-port=49153/tcp --add-port=51873/udp --add-port=80/tcp --add-port=443/tcp
      sudo systemctl enable --now firewalld`);
    await expectNetwork();
    await vm.sh("sudo systemctl restart firewalld");
    await expectNetwork();
    expect(await vm.sh("sudo firewall-cmd --get-zone-of-interface=flotilla+")).toBe("trusted");
    expect((await manager.flotilla("doctor")).stdout).not.toContain("firewall");
  });
});
