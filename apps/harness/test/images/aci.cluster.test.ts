import { execFile } from "node:child_process";
import { once } from "node:events";
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { FlotillaCluster, waitFor } from "../../src/index.js";
import { untilLogged } from "../observe.js";
import { has, LONG_LEASES } from "../support.js";
import { canRunImages, flotillaAt, writeFiles } from "./support.js";

const hasTools = ["actool", "gpg", "gpg-agent", "openssl"].every((name) => has(`/usr/bin/${name}`));

const REPORT = `echo $AC_APP_NAME $GREETING $(busybox cat /etc/motd) $(busybox id -G)
busybox grep CapBnd /proc/self/status
cd /sys/fs/cgroup
busybox cat memory.max cpu.max memory/memory.limit_in_bytes cpu*/cpu.cfs_quota_us 2>/dev/null
busybox mkdir /new 2>&1 || true`;

const APP = {
  exec: ["/bin/busybox", "sh", "-c", REPORT],
  user: "0",
  group: "0",
  supplementaryGIDs: [400],
  environment: [{ name: "GREETING", value: "hello" }],
  isolators: Object.entries({
    "resource/memory": { limit: "96Mi" },
    "resource/cpu": { limit: "700m" },
    "resource/block-iops": { default: true, limit: "1000" },
    "os/linux/capabilities-retain-set": { set: ["CAP_KILL", "CAP_SYS_ADMIN"] },
    "os/linux/seccomp-remove-set": { set: ["mkdir", "mkdirat"], errno: "ENOTSUP" },
  }).map(([name, value]) => ({ name, value })),
};

describe.skipIf(!canRunImages || !hasTools)("App Container images", () => {
  let directory: string;
  let cluster: FlotillaCluster;
  const servers: Server[] = [];
  /** The hosts, with ports, of the same site over HTTPS and over plain HTTP. */
  let site: string;
  let plain: string;
  let fingerprint: string;

  const file = (name: string) => join(directory, name);
  const run = async (program: string, ...args: string[]) =>
    (await promisify(execFile)(program, args, { cwd: directory })).stdout;
  const gpg = (...args: string[]) =>
    run("gpg", "--homedir", file("gpg"), "--batch", "--passphrase", "", ...args);
  const flotilla = (...args: string[]) =>
    flotillaAt(cluster.other().socket, args, { env: { NODE_EXTRA_CA_CERTS: file("tls.crt") } });
  async function succeeds(...args: string[]) {
    const result = await flotilla(...args);
    expect(result.code, result.stderr).toBe(0);
    return result;
  }
  async function fails(message: RegExp, ...args: string[]) {
    const { code, stderr } = await flotilla(...args);
    expect(stderr).toMatch(message);
    expect(code).not.toBe(0);
  }

  /** Builds `localhost/NAME` with actool, as NAME-VERSION.aci, and signs it with gpg. */
  async function build(name: string, version: string, fields: object, motd: string) {
    const labels = [{ name: "version", value: version }];
    const manifest = {
      acKind: "ImageManifest",
      acVersion: "0.8.11",
      name: `localhost/${name}`,
      labels,
    };
    const layout = writeFiles(directory, {
      manifest: JSON.stringify({ ...manifest, ...fields }),
      "rootfs/etc/motd": motd,
    });
    if (name === "base") {
      mkdirSync(join(layout, "rootfs/bin"));
      copyFileSync("/bin/busybox", join(layout, "rootfs/bin/busybox"));
    }
    await run("actool", "build", layout, `${name}-${version}.aci`);
    await gpg("--armor", "--detach-sign", `${name}-${version}.aci`);
  }

  const serve: RequestListener = ({ url = "" }, response) => {
    const path = file(url.split("/").at(-1) ?? "");
    if (url === "/?ac-discovery=1") {
      response.end(`<meta name="ac-discovery" content="localhost https://${site}/{name}-{version}.{ext}">
        <meta name="ac-discovery-pubkeys" content="localhost https://${site}/pubkeys.gpg">`);
    } else if (existsSync(path)) response.end(readFileSync(path));
    else response.writeHead(404).end();
  };
  async function listen(server: Server) {
    servers.push(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `localhost:${(server.address() as AddressInfo).port}`;
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-aci-"));
    const request =
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost";
    await run("openssl", ...request.split(" "), "-keyout", "tls.key", "-out", "tls.crt");
    vi.stubEnv("NODE_EXTRA_CA_CERTS", file("tls.crt"));
    const tls = { key: readFileSync(file("tls.key")), cert: readFileSync(file("tls.crt")) };
    site = await listen(createSecureServer(tls, serve));
    plain = await listen(createServer(serve));

    mkdirSync(file("gpg"), { mode: 0o700 });
    await gpg("--quick-generate-key", "publisher@example.com", "ed25519", "sign", "never");
    await gpg("--output", "pubkeys.gpg", "--export");
    fingerprint = /^fpr:+(\w+)/m.exec(await gpg("--with-colons", "--list-keys"))![1]!;
    await build("base", "1", {}, "base");
    const dependencies = [
      { imageName: "localhost/base", labels: [{ name: "version", value: "1" }] },
    ];
    for (const version of ["1", "2", "3"]) {
      await build("app", version, { app: APP, dependencies }, `v${version}`);
    }
    cluster = await FlotillaCluster.start({ directory, members: 1, flags: [LONG_LEASES] });
  });
  afterAll(async () => {
    await cluster?.stopAll();
    await run("gpgconf", "--homedir", file("gpg"), "--kill", "gpg-agent");
    for (const server of servers) server.close().closeAllConnections();
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });

  it("trusts a discovered key only if the user names it", async () => {
    const discover = ["trust", "add", "--prefix", site, "--discover"];
    await Promise.all([
      fails(/no OpenPGP key is trusted/, "image", "pull", `aci://${site}/app:1`),
      fails(/publisher@example.com.*no key was confirmed/s, ...discover),
      fails(/offers no key/, ...discover, "--fingerprint", "0".repeat(40)),
    ]);
    expect((await cluster.other().api.trust.info()).keys).toEqual([]);
    await succeeds(...discover, "--fingerprint", fingerprint);
    expect((await cluster.other().api.trust.info()).keys).toMatchObject([
      { prefix: "localhost", type: "openpgp", fingerprint: fingerprint.toLowerCase() },
    ]);
    const keyId = fingerprint.slice(-16).toLowerCase();
    expect((await succeeds("trust", "ls")).stdout).toContain(keyId);
  });

  it("discovers and runs an ACI that actool built and gpg signed, with its isolators", async () => {
    await fails(
      /cannot reach https:.*--insecure-registries/s,
      "image",
      "pull",
      `aci://${plain}/app:1`,
    );
    const { stdout, stderr } = await succeeds(
      "run",
      "--rm",
      "--network",
      "none",
      `aci://${site}/app:1`,
    );
    expect(stdout).toMatch(/^app hello v1 0 400\nCapBnd:\t0+20\n/);
    expect(stdout).toContain("Operation not supported");
    expect(stdout).toContain(`\n${96 * 2 ** 20}\n`);
    expect(stdout).toMatch(/^70000\b/m);
    expect(stderr).toMatch(/not applied: resource\/block-iops\n.*not applied: CAP_SYS_ADMIN/);
  });

  it("discovers the Image= of a unit, whose settings take precedence", async () => {
    const { api } = cluster.other();
    const content = `[Container]\nImage=aci://${site}/app:2\nNetwork=none\nAddCapability=CHOWN
[Service]\nType=oneshot\nRemainAfterExit=yes\nMemoryMax=128M\n`;
    // On a stalling machine, discovery can exceed the time limit of a submission.
    await waitFor("the submission", () => api.put("app.service", { content, desired: "launched" }));
    const journal = await untilLogged(api, "app", /Operation not supported/);
    expect(journal).toContain("Not applied from the image: resource/block-iops");
    expect(journal).toMatch(/hello v2.*CapBnd:\s+0+21\n/s);
    expect(journal).toContain(`${128 * 2 ** 20}`);
  });

  it("loads a signed file, whose dependency must have been verified too", async () => {
    copyFileSync(file("base-1.aci"), file("altered.aci"));
    appendFileSync(file("altered.aci"), "\0");
    await Promise.all([
      fails(
        /cannot read the ACI's signature.*--skip-verify/s,
        "image",
        "load",
        file("altered.aci"),
      ),
      fails(
        /does not match its signature/,
        "image",
        "load",
        file("altered.aci"),
        "--signature",
        file("base-1.aci.asc"),
      ),
    ]);
    const skipped = await succeeds("image", "load", "--skip-verify", file("base-1.aci"));
    expect(skipped.stderr).toMatch(/warning: .* is not trusted: it has no signature/);
    await fails(/cannot find localhost\/base:1/, "image", "load", file("app-3.aci"));
    await succeeds("image", "load", file("base-1.aci"));
    const { stdout } = await succeeds("image", "load", file("app-3.aci"));
    expect(stdout).toMatch(/^Loaded aci:\/\/localhost\/app:3 sha256:/);
  });

  it("saves an ACI that actool validates, and that runs only once it is signed", async () => {
    const { bytes } = await succeeds("image", "save", "--format", "aci", "aci://localhost/app:3");
    writeFileSync(file("saved.aci"), bytes);
    await run("actool", "validate", "saved.aci");
    const start = ["run", "--rm", "--network", "none", "aci://localhost/app:3"];
    await succeeds("image", "load", "--skip-verify", file("saved.aci"));
    await fails(/is not trusted: it has no signature/, ...start);
    await gpg("--armor", "--detach-sign", "saved.aci");
    await succeeds("image", "load", file("saved.aci"));
    expect((await succeeds(...start)).stdout).toMatch(/^app hello v3 0 400\nCapBnd:\t0+20\n/);
  });
});
