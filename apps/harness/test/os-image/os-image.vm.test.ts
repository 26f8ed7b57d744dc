// `npm run os-image -w @flotilla/harness`
import { createReadStream, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { loadavg } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { busyboxContext } from "../images/support.js";
import { type Machine, Site } from "../membership/machines.js";
import {
  createSshKey,
  GUEST_IP,
  HOST_IP,
  Lan,
  SLOW,
  VirtualMachine,
} from "../vm/virtual-machine.js";
import { type Drive, installImage } from "./disks.js";
import { breakRelease, build } from "./releases.js";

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

describe("the OS image", { timeout: HOUR }, () => {
  let site: Site;
  let lan: Lan;
  let sshKey: string;
  let out: string;
  const file = (version, suffix) => join(out, `flotilla-os-${version}-amd64.${suffix}`);
  const signer = (suffix) => join(out, `signer.${suffix}`);
  const create = (hostname: string, drive: Drive) => {
    const install = (directory) => installImage(directory, file("1.0.0", "img.zst"), drive);
    return new VirtualMachine({ parent: site.root, lan, sshKey, hostname, install });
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

  describe("as a worker", () => {
    let vm: VirtualMachine;
    let joinSeconds: number;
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
    const start = async (release: string) => {
      const { version } = await manager.api.updates.publish(createReadStream(release));
      // An emulated machine needs minutes to boot and join. The OS adds two minutes for the boot.
      await manager.api.updates.start({ version, rejoinMs: 480_000, timeoutMs: HOUR });
    };
    const booted = () =>
      vm.sh("grep -o 'slot=.' /proc/cmdline; . /etc/os-release; echo $IMAGE_VERSION");

    beforeAll(async () => {
      await manager.init();
      await manager.ok("update", "trust", signer("pub"));
      const flags = ["--metadata=kind=vm", `--ssh-keys=${sshKey}.pub`];
      const userData = await manager.ok("cloud-config", "generate", ...flags);
      // An emulated machine stalls for longer than the default lease.
      const files = {
        "openstack/latest/user_data": userData.replace("  options:\n", "$&    machine-ttl: 60\n"),
        "openstack/latest/meta_data.json": '{"hostname": "worker"}',
      };
      vm = create("worker", { label: "config-2", files });
      const began = performance.now();
      vm.powerOn();
      await vm.shows("joined the cluster");
      joinSeconds = (performance.now() - began) / 1_000;
    }, HOUR);
    afterAll(() => vm?.powerOff());

    it("boots and joins with generated user data", async () => {
      await manager.sees("voter up", "worker up");
      expect(await vm.sh("systemctl is-system-running --wait || systemctl --failed")).toBe(
        "running",
      );
      const used = await vm.sh("free -m | awk '/Mem:/ { print $3 }'");
      const daemon = await vm.sh("ps -o rss= -p $(systemctl show -P MainPID flotillad)");
      console.log(`${await vm.sh("systemd-analyze | head -1")}
power-on to joined: ${joinSeconds.toFixed(0)} s
idle memory: ${used} MiB used; flotillad's resident set is ${(Number(daemon) / 1_024).toFixed(0)} MiB
accelerator: ${VirtualMachine.accelerator}; load average: ${loadavg()[1].toFixed(1)}`);
    });

    it("has a read-only system, no package manager and a grown btrfs data partition", async () => {
      expect((await vm.ssh("sudo touch /usr/bin/new")).stderr).toContain("Read-only file system");
      expect(await vm.sh("find /usr/bin /usr/sbin -name 'apt*' -o -name 'dpkg*'")).toBe("");
      expect(await vm.sh("stat -c %a /media/config; ip route show default")).toBe("700");
      expect(await vm.sh("findmnt -no FSTYPE /")).toBe("btrfs");
      expect(Number(await vm.sh("df --output=size -BM / | tr -dc 0-9"))).toBeGreaterThan(5_500);
    });

    it("reads a metadata service only if one is configured", async () => {
      const unit = "flotilla-metadata.service";
      await vm.sh(`sudo rm /dev/configdrive; sudo systemctl start ${unit}`);
      expect(await vm.sh(`systemctl show -P ConditionResult ${unit}`)).toBe("no");
      await vm.sh(`mkdir -p www/openstack/latest
        printf '#cloud-config\\nwrite_files: [{ path: /run/applied, content: metadata }]' >www/openstack/latest/user_data
        sudo systemd-run --unit=server caddy file-server --listen 127.0.0.1:8775 --root $PWD/www
        sudo mkdir -p /etc/flotilla
        echo METADATA_URL=http://127.0.0.1:8775 | sudo tee /etc/flotilla/metadata.env
        sudo systemctl start ${unit}; sudo systemctl stop server; sudo rm /etc/flotilla/metadata.env`);
      expect(await vm.sh("cat /run/applied")).toBe("metadata");
    });

    it("runs a container behind ingress", async () => {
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

      await start(file("1.1.0", "release"));
      expect(await settled()).toMatchObject({ phase: "done", reason: "" });
      expect(await booted()).toBe("slot=b\n1.1.0");
      expect(await servesFrom("b")).toMatch(/^a+b+$/);
      expect(await identity()).toBe(before);
      expect(await vm.sh("ls /opt/flotilla-test")).toBe("drained");
      expect(await manager.pidsOf("mover.service", 1)).toHaveProperty(manager.id);
    });

    /** Expects the update that `start` begins to fall back to slot B, and the console to show why. */
    async function expectFallback(start: () => Promise<unknown>, shown: string, reason: string) {
      const seen = vm.console.length;
      await start();
      expect(await settled()).toMatchObject({
        phase: "failed",
        reason: `worker: rolled back: ${reason}`,
      });
      expect(vm.console.slice(seen)).toContain(shown);
      expect(await booted()).toBe("slot=b\n1.1.0");
      expect(await servesFrom("b")).toMatch(/^a+b+$/);
      expect(await vm.sh("sudo ls /efi/loader/entries")).toBe("flotilla-2-b.conf");
    }

    // Reusing slot A saves the transfer of a whole system to an emulated machine.
    it("falls back from a slot that never rejoins", async () => {
      await vm.sh("echo systemd.mask=flotillad.service | sudo tee -a /efi/flotilla/a/options");
      await expectFallback(
        () => manager.api.updates.rollback(),
        "rolling back",
        "it did not rejoin the cluster within 600 s",
      );
    });

    it.each([
      ["panics", "2.0.0", "rdinit=/usr/bin/false", "Kernel panic"],
      [
        "hangs",
        "3.0.0",
        "rootdelay=9999 softdog.soft_margin=10",
        "softdog: Initiating system reboot",
      ],
    ])(
      "falls back from a slot that %s, and does not retry it",
      async (_, version, options, shown) => {
        const release = await breakRelease(
          file("1.1.0", "release"),
          signer("key"),
          version,
          options,
        );
        const reason = "it crashed or hung in each of its 2 boot attempts";
        await expectFallback(() => start(release), shown, reason);
        await expect(manager.api.updates.start({ version })).rejects.toThrow(reason);
      },
    );
  });

  it("creates a cluster as the first machine, from a NoCloud drive", async () => {
    const files = {
      "meta-data": "instance-id: first\nlocal-hostname: first\n",
      "user-data": `#cloud-config
ssh_authorized_keys: [${readFileSync(`${sshKey}.pub`, "utf8").trim()}]
flotilla: { init: true, options: { public-ip: ${GUEST_IP}, machine-ttl: 60 } }`,
    };
    await using vm = create("first", { label: "cidata", files });
    vm.powerOn();
    await vm.shows("created a cluster");
    expect(await vm.sh("sudo flotilla machine ls")).toMatch(/first\s+manager\s+voter\s+up/);
  });
});
