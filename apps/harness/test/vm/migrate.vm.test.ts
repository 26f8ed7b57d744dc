// `npm run debian-migrate -w @flotilla/harness`. The steps build on each other.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { DEBIAN_13_DOCKER } from "./debian-disk.js";
import { GuestEngine } from "./guest-engine.js";
import { GUEST_IP, HOUR, SLOW } from "./virtual-machine.js";

/** Makes the files of the other moves' image. A build would take the emulator minutes. */
const PACK_IMAGE = `install -D -t image/bin /bin/busybox "$0/serve"
install -D -t image/www/cgi-bin "$0/rows"
chroot image /bin/busybox --install -s /bin
tar -cf image.tar -C image .`;

/** Each run of the service signs /bound/writers every second, so two at once would alternate. */
const SIGN = `read -r id </proc/sys/kernel/random/uuid
while echo $$id >>/bound/writers; do sleep 1; done & exec serve`;

const COMPOSE_FILE = {
  services: {
    web: {
      image: "localhost/notes",
      command: ["sh", "-c", SIGN],
      environment: { STORES: "/named /bound" },
      volumes: ["named:/named", "./bound:/bound"],
      ports: ["8001:80"],
      restart: "always",
    },
  },
  volumes: { named: {} },
};

/** Cron calls it every minute. It acts only if the test has made it due. */
const NIGHTLY_SCRIPT = `#!/bin/sh
cd /srv/shop && rm due 2>/dev/null || exit 0
(docker compose down && tar -cf backup.tar bound && docker compose up -d) >nightly.log 2>&1
echo $? >status.new && mv status.new status
`;

const ROWS = `http://${GUEST_IP}:8001/cgi-bin/rows`;
const RARELY = { ...SLOW, intervalMs: 10_000 };

describe("a Debian 13 server with Debian's Docker and a nightly script", { timeout: HOUR }, () => {
  const engine = new GuestEngine();
  const rows: string[] = [];

  async function asRoot(command: string): Promise<string> {
    const output = await engine.vm.sh(`sudo ${command} 2>&1`);
    console.log(`# ${command}\n${output}`);
    return output;
  }

  async function runNightlyScript(): Promise<void> {
    await engine.vm.sh("cd /srv/shop; sudo sh -c 'rm -f status; touch due'");
    const status = () => engine.vm.sh("cat /srv/shop/status");
    const code = await waitFor("cron to run the script", status, RARELY);
    expect(code, await engine.vm.sh("cat /srv/shop/nightly.log")).toBe("0");
  }

  /** Stores a row, and asserts that no row is lost and that only this engine runs the service. */
  async function expectServedBy(side: "Docker" | "Flotilla"): Promise<void> {
    const get = async (url: string) => (await engine.lan.run("curl", "-sfm", "120", url)).stdout;
    const row = `row${rows.length}`;
    await waitFor(row, async () => (await get(`${ROWS}?${row}`)).includes("stored"), RARELY);
    rows.push(row);
    expect((await get(ROWS)).split("\n")).toEqual(expect.arrayContaining(rows));

    const inDocker = await asRoot("env FLOTILLA_GUARD=off docker ps --format {{.Names}}");
    expect(inDocker).toBe(side === "Docker" ? "shop-web-1" : "");
    const runs = (await engine.vm.sh("uniq /srv/shop/bound/writers")).split("\n");
    expect(runs, "the runs that have written, in turn").toEqual([...new Set(runs)]);
  }

  beforeAll(async () => {
    const source = join(import.meta.dirname, "../migrate/image");
    execFileSync("sh", ["-ec", PACK_IMAGE, source], { cwd: engine.root });
    await engine.boot(DEBIAN_13_DOCKER);
    const { vm } = engine;
    await vm.copy(join(engine.root, "image.tar"));
    await vm.sh("sudo docker import image.tar localhost/notes; sudo mkdir -p /srv/shop/bound");
    await vm.write("/srv/shop/compose.yaml", JSON.stringify(COMPOSE_FILE));
    await vm.write("/srv/shop/backup.sh", NIGHTLY_SCRIPT);
    await vm.sh("sudo chmod +x /srv/shop/backup.sh");
    await vm.write("/etc/cron.d/shop", "* * * * * root /srv/shop/backup.sh\n");
  }, HOUR);
  afterAll(() => engine[Symbol.asyncDispose](), HOUR);

  it("runs the project under Docker, beside a new cluster", async () => {
    await runNightlyScript();
    await engine.init();
    await expectServedBy("Docker");
  });

  it("moves it", async () => {
    await asRoot("flotilla migrate from-docker --yes");
    await expectServedBy("Flotilla");
  });

  it("keeps it in Flotilla through a reboot", async () => {
    await engine.reboot();
    await expectServedBy("Flotilla");
  });

  it("gives the script's commands to Flotilla", async () => {
    await runNightlyScript();
    await expectServedBy("Flotilla");
  });

  it("goes back, and gives them to Docker again", async () => {
    await asRoot("flotilla migrate to-docker --yes");
    await expectServedBy("Docker");
    await runNightlyScript();
    await expectServedBy("Docker");
  });
});
