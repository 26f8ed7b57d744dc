// From a bare server to a running site, then an update and an uninstall. Each system's tests share a server, and run in order.
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PATIENCE, TestNetwork } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { buildTestArchive } from "../../../../scripts/package/archives.mjs";
import { writeChecksums, writeInstaller } from "../../../../scripts/package/release-files.mjs";
import type { SystemdHost } from "../../src/cluster/systemd-host.js";
import { canRentServers, DEBIAN, rentServer } from "../ssh-setup/rented-server.js";

const canRun = canRentServers && existsSync(DEBIAN[12]) && !process.config.variables["node_shared"];
if (!canRun)
  console.warn("skipped: needs scripts/unpack-debian-server.sh and a Node without libnode");

const INSTALL =
  "wget -qO- http://127.0.0.1:8000/install.sh | FLOTILLA_RELEASE_URL=http://127.0.0.1:8000 sh";

/** Gives the server a mirror and a client, and its user a project whose image needs no registry. */
const PREPARE = `mkdir /opt/mirror ~deploy/site
cp "$1"/busybox /opt/busybox
ln -s /opt/busybox /usr/bin/wget
cp "$1"/install.sh "$1"/SHA256SUMS "$1"/*.tar.gz /opt/mirror
systemd-run --quiet --service-type=forking /opt/busybox httpd -p 127.0.0.1:8000 -h /opt/mirror
cd ~deploy/site
cp /opt/busybox .
echo ahoy >index.html
printf 'FROM scratch\\nCOPY busybox index.html /\\n' >Dockerfile
echo 'services: { web: { build: ., command: /busybox httpd -f -h /, ports: ["8080:80"] } }' >compose.yaml`;

/** Replaces the mirror's archive by another build, whose command says that it is. */
const PUBLISH_ANOTHER_BUILD = `cd /opt/mirror
archive=$(ls *.tar.gz) && top=\${archive%.tar.gz}
tar -xzf "$archive"
echo 'if (process.env.BUILD) console.log("another build");' >>"$top/lib/flotilla/bin/flotilla"
tar -I "gzip -1" -cf "$archive" "$top"
sha256sum "$archive" >SHA256SUMS`;

describe.runIf(canRun)("install.sh", { timeout: 600_000 * PATIENCE }, () => {
  let root: string;
  let release: string;

  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), "flotilla-install-"));
    release = join(root, "release");
    mkdirSync(release);
    await buildTestArchive(release);
    writeChecksums(release);
    writeInstaller(release, {});
    copyFileSync("/bin/busybox", join(release, "busybox"));
  }, 300_000);

  afterAll(() => rmSync(root, { recursive: true, force: true }), 300_000);

  describe.each([12, 13])("on Debian %i", (version) => {
    let network: TestNetwork;
    let server: SystemdHost;

    const asUser = (command: string) => server.sh('runuser -l deploy -c "$1"', command);
    const visit = () => server.sh("wget -qO- http://127.0.0.1:8080/");
    const sitePid = () => server.sh("pgrep -f '^/busybox httpd'");

    beforeAll(async () => {
      network = await TestNetwork.create();
      const options = { debian: DEBIAN[version], binds: [release] };
      ({ host: server } = await rentServer(network, root, `debian${version}`, "", options));
      await server.sh(PREPARE, release);
    }, 300_000 * PATIENCE);

    afterAll(async () => {
      await server?.[Symbol.asyncDispose]();
      await network?.[Symbol.asyncDispose]();
    }, 300_000);

    it("names the library that the archive's Node lacks, and installs nothing", async () => {
      await expect(asUser(INSTALL)).rejects.toThrow("apt-get install libatomic1");
      expect(await server.sh("find /usr/local/bin /usr/local/lib -name '*flotilla*'")).toBe("");
      await server.sh("apt-get update -qq && apt-get install -qqy libatomic1");
    });

    it("gets a user with sudo to a running site in three commands", async () => {
      expect(await asUser("cat /etc/debian_version; command -v node git cc || :")).toMatch(
        new RegExp(`^${version}\\S*\n$`),
      );
      expect(await asUser(INSTALL)).toContain("run: flotilla machine init");
      expect(await asUser("flotilla machine init")).toContain("deploy can now use");
      expect(await asUser("cd site && flotilla compose up")).toContain("Project site is up.");
      expect(await visit()).toBe("ahoy\n");
    });

    it("updates the command and then the machine, while the site runs", async () => {
      const before = await sitePid();
      await server.sh(PUBLISH_ANOTHER_BUILD);
      expect(await asUser(INSTALL)).toContain("run: flotilla update apply");
      expect(await server.sh("cat /usr/local/lib/flotilla/bin/flotilla")).not.toContain("another");

      expect(await asUser("flotilla update apply")).toMatch(/Update to \S+: done/);
      const slot = "/var/lib/flotilla/update/current/tree";
      expect(await server.sh(`cat ${slot}/lib/flotilla/bin/flotilla`)).toContain("another build");
      expect(await asUser("BUILD=1 flotilla --version")).toContain("another build");
      expect(await sitePid()).toBe(before);
      expect(await visit()).toBe("ahoy\n");
    });

    it("leaves no program after an uninstall", async () => {
      await asUser("sudo flotillad uninstall --delete-data --force");
      expect(await server.sh("find /usr/local/bin /usr/local/lib -name '*flotilla*'")).toBe("");
      await expect(visit()).rejects.toThrow();
    });

    it("installs in a prefix without root", async () => {
      await server.sh("sed -i /^deploy/d /etc/sudoers");
      await expect(asUser(INSTALL)).rejects.toThrow(/cannot write to .*--prefix/s);
      await asUser(`${INSTALL} -s -- --prefix ~/.local`);
      expect(await asUser("BUILD=1 flotilla --version")).toContain("another build");
    });
  });
});
