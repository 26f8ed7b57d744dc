// `npm run os-image -w @flotilla/harness`
import { createReadStream, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { busyboxContext } from "../images/support.js";
import { type Machine, Site } from "../membership/machines.js";
import { breakRelease, build } from "./releases.js";
import { createSshKey, GUEST_IP, HOST_IP, Lan, SLOW, VirtualMachine } from "./virtual-machine.js";

const HOUR = 3_600_000;

/** It appends its kernel's slot to a file in a volume, and serves that file. */
const WEB = `[Container]
Image=localhost/busybox:1
Exec=sh -c "grep -o 'flotilla.slot=.' /proc/cmdline >>/data/index.html; sync; exec httpd -f -h /data"
Volume=data:/data
PublishPort=8080:80
[Service]
Restart=always
[X-Health]
ReadyHTTP=80/
[X-Fleet]
MachineMetadata=kind=vm
[X-Flotilla]
Ingress=web.localhost 80
`;

/** ExecStop= runs only in a drain, and can write to /opt/flotilla-test only in the guest. */
const MOVER =
  "[Service]\nExecStart=/bin/sleep 100000\nExecStop=-/usr/bin/touch /opt/flotilla-test/drained\n";

describe.runIf(process.env["OS_IMAGE"])("the OS image", { timeout: HOUR }, () => {
  let site: Site;
  let lan: Lan;
  let sshKey: string;
  let out: string;
  const file = (version, suffix) => join(out, `flotilla-os-${version}-amd64.${suffix}`);
  const signer = (suffix) => join(out, `signer.${suffix}`);
  const create = (hostname, userData) => {
    const image = file("1.0.0", "img.zst");
    return new VirtualMachine({ parent: site.root, lan, image, sshKey, hostname, userData });
  };
  let manager: Machine;

  beforeAll(async () => {
    site = new Site();
    lan = await Lan.create(site.root);
    sshKey = createSshKey(site.root);
    manager = site.add("manager", {
      prefix: lan.prefix,
      flags: ["--name=manager", `--public-ip=${HOST_IP}`, "--machine-ttl=60", "--ingress=false"],
    });
    out = process.env["IMAGES"] ?? site.root;
    if (!existsSync(signer("key"))) await manager.ok("update", "keygen", join(out, "signer"));
    if (!existsSync(file("1.0.0", "release"))) await build(out, signer("key"), "1.0.0");
    if (!existsSync(file("1.1.0", "release"))) await build(out, signer("key"), "1.1.0", "--fast");
  }, HOUR);
  afterAll(async () => {
    await site[Symbol.asyncDispose]();
    await lan[Symbol.asyncDispose]();
  });

  it("is smaller than 300 MB", () => {
    const [image, release] = ["img.zst", "release"].map((one) => statSync(file("1.0.0", one)).size);
    console.log(`image: ${(image / 1e6).toFixed(0)} MB; release: ${(release / 1e6).toFixed(0)} MB`);
    expect(image).toBeLessThan(300e6);
  });

  it("creates a cluster on a read-only system without a package manager", async () => {
    await using vm = create(
      "first",
      `#cloud-config
ssh_authorized_keys: [${readFileSync(`${sshKey}.pub`, "utf8").trim()}]
flotilla: { init: true, options: { public-ip: ${GUEST_IP}, machine-ttl: 60 } }`,
    );
    const secondsUntil = async (isUp: () => Promise<unknown>) => {
      const began = performance.now();
      vm.powerOn();
      await isUp();
      return ((performance.now() - began) / 1_000).toFixed(0);
    };
    const first = await secondsUntil(() => vm.shows("created a cluster"));
    expect(await vm.sh("sudo flotilla machine ls")).toMatch(/first\s+manager\s+voter\s+up/);
    expect(await vm.sh("sudo flotilla update status")).toMatch(/first\s.*1\.0\.0/);
    expect(await vm.sh("systemctl is-system-running --wait || systemctl --failed")).toBe("running");
    expect((await vm.ssh("sudo touch /usr/bin/new")).stderr).toContain("Read-only file system");
    expect(await vm.sh("find /usr/bin /usr/sbin -name 'apt*' -o -name 'dpkg*'")).toBe("");
    expect((await vm.ssh("ls /media/config/drive")).code).not.toBe(0);
    expect(await vm.sh("ip route show default")).toBe("");
    expect(Number(await vm.sh("df --output=size -BM / | tr -dc 0-9"))).toBeGreaterThan(5_500);

    await vm.sh("sync");
    await vm.powerOff();
    const health = "sudo curl -sf --unix-socket /var/lib/flotilla/api.sock http://localhost/health";
    const later = await secondsUntil(() =>
      waitFor("the API", async () => (await vm.ssh(health)).stdout.includes('"ok"'), SLOW),
    );
    await vm.shows("nothing to change");
    await sleep(60_000);
    const used = await vm.sh("free -m | awk '/Mem:/ { print $3 }'");
    const daemon = await vm.sh("ps -o rss= -p $(systemctl show -P MainPID flotillad)");
    console.log(`${await vm.sh("systemd-analyze | head -1")}
power-on to a healthy cluster: ${first} s at first, then ${later} s
idle memory: ${used} MiB used, of which flotillad ${(Number(daemon) / 1_024).toFixed(0)} MiB
accelerator: ${VirtualMachine.accelerator}; load average: ${loadavg()[1].toFixed(1)}`);
  });

  describe("as a worker", () => {
    let vm: VirtualMachine;
    const status = () => manager.api.updates.status();
    const get = async (...args: string[]) => (await lan.run("curl", "-sfm", "60", ...args)).stdout;
    /** Waits until the container has recorded a start in this slot last, and returns all starts. */
    const servesFrom = (slot: string) =>
      waitFor(
        `the container in slot ${slot}`,
        async () => {
          const slots = (await get(`${GUEST_IP}:8080`)).replaceAll(/flotilla.slot=|\n/g, "");
          return slots.endsWith(slot) && slots;
        },
        SLOW,
      );
    const settled = () =>
      waitFor(
        "the update to end",
        async () => {
          const { update } = await status();
          return update.phase !== "running" && update;
        },
        SLOW,
      );
    const update = async (release: string, rejoinMs = 600_000) => {
      const { version } = await manager.api.updates.publish(createReadStream(release));
      await manager.api.updates.start({ version, rejoinMs, timeoutMs: HOUR });
      return await settled();
    };
    const booted = () =>
      vm.sh("grep -o 'slot=.' /proc/cmdline; . /etc/os-release; echo $IMAGE_VERSION");

    beforeAll(async () => {
      await manager.init();
      await manager.ok("update", "trust", signer("pub"));
      const flags = ["--metadata=kind=vm", `--ssh-keys=${sshKey}.pub`];
      vm = create("worker", await manager.ok("cloud-config", "generate", ...flags));
      vm.powerOn();
      await vm.shows("joined the cluster");
    }, HOUR);
    afterAll(() => vm?.powerOff());

    it("joins with generated user data, and runs a container behind ingress", async () => {
      await manager.sees("voter up", "worker up");
      await manager.ok("image", "build", "-t", "localhost/busybox:1", busyboxContext(site.root));
      writeFileSync(join(site.root, "web.container"), WEB);
      await manager.ok("start", "--no-block", join(site.root, "web.container"));
      await servesFrom("a");
      const url = ["-k", "--resolve", `web.localhost:443:${GUEST_IP}`, "https://web.localhost"];
      await waitFor("ingress", async () => (await get(...url)).includes("slot=a"), SLOW);
    });

    it("drains, updates to slot B, and keeps its data", async () => {
      await vm.sh("sudo mkdir /opt/flotilla-test; echo kept | sudo tee /etc/note");
      const identity = () => vm.sh("cat /etc/machine-id /etc/note; hostname");
      const before = await identity();
      await manager.api.setAvailability(manager.id, { availability: "cordoned" });
      await manager.api.put("mover.service", { content: MOVER, desired: "launched" });
      await manager.pidsOf("mover.service", 1);
      await manager.api.setAvailability(manager.id, { availability: "active" });

      expect(await update(file("1.1.0", "release"))).toMatchObject({ phase: "done" });
      expect(await booted()).toBe("slot=b\n1.1.0");
      expect(await servesFrom("b")).toMatch(/^a+b+$/);
      expect(await identity()).toBe(before);
      expect(await vm.sh("ls /opt/flotilla-test")).toBe("drained");
      expect(await manager.pidsOf("mover.service", 1)).toHaveProperty(manager.id);
    });

    it("returns to slot A on update rollback", async () => {
      await manager.api.updates.rollback();
      expect(await settled()).toMatchObject({ phase: "done" });
      expect(await booted()).toBe("slot=a\n1.0.0");
      expect(await servesFrom("a")).toMatch(/^a+b+a+$/);
    });

    const ATTEMPTS = "it crashed or hung in each of its 2 boot attempts";
    it.each([
      {
        problem: "panics",
        broken: { version: "2.0.0", options: "rdinit=/usr/bin/false", hasSystem: false },
        shown: "Kernel panic",
        reason: ATTEMPTS,
      },
      {
        problem: "hangs in the initrd",
        broken: {
          version: "3.0.0",
          options: "rootdelay=9999 softdog.soft_margin=10",
          hasSystem: false,
        },
        shown: "softdog: Initiating system reboot",
        reason: ATTEMPTS,
      },
      {
        problem: "never rejoins",
        broken: { version: "4.0.0", options: "systemd.mask=flotillad.service" },
        shown: "rolling back",
        reason: "it did not rejoin the cluster within 121 s",
      },
    ])("falls back from a slot that $problem", async ({ broken, shown, reason }) => {
      const seen = vm.console.length;
      const release = await breakRelease(file("1.1.0", "release"), signer("key"), broken);
      expect(await update(release, 1_000)).toMatchObject({
        phase: "failed",
        reason: `worker: rolled back: ${reason}`,
      });
      expect(vm.console.slice(seen)).toContain(shown);
      expect(await booted()).toBe("slot=a\n1.0.0");
      expect(await servesFrom("a")).toMatch(/^a+b+a+$/);
      // Neither the boot loader nor the cluster tries it again.
      expect(await vm.sh("sudo ls /efi/loader/entries")).toMatch(/^flotilla-\d+-a\.conf$/);
      await expect(manager.api.updates.start({ version: broken.version })).rejects.toThrow(reason);
    });
  });
});
