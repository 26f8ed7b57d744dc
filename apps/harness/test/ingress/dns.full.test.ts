import { randomBytes } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { installedBuilds } from "../../../../scripts/tested-programs.mjs";
import { freePorts, RealProcess, waitFor } from "../../src/index.js";
import { Site } from "../membership/machines.js";
import { untilFinished } from "../support.js";
import { canRunIngress, isInstalled, startPebble } from "./pebble.js";
import { request } from "./requests.js";

const canRun = canRunIngress && isInstalled("knotd");
if (!canRun) console.warn("skipped: needs knot");

const ZONE = "example.com";
const UNIT = `[Service]\nExecStart=/bin/sleep 100000\n[X-Flotilla]
Ingress=*.${ZONE} redirect=https://${ZONE}\nIngress=${ZONE} 9\n`;

/** Starts Knot with a zone that accepts updates (RFC 2136) which are signed with `key`. */
async function startDns(root: string, key: string): Promise<string> {
  const [port] = await freePorts(1);
  writeFileSync(join(root, "zone"), "@ 1 SOA ns ops 1 60 60 60 1\n@ 1 NS ns\nns 1 A 127.0.0.1\n");
  writeFileSync(
    join(root, "knot.conf"),
    `server:\n  rundir: ${root}\n  listen: 127.0.0.1@${port}\ndatabase:\n  storage: ${root}
key:\n  - id: acme\n    algorithm: hmac-sha256\n    secret: ${key}
acl:\n  - id: update\n    key: acme\n    action: update
zone:\n  - domain: ${ZONE}\n    file: ${root}/zone\n    acl: update\n`,
  );
  const args = ["-c", join(root, "knot.conf")];
  const knot = new RealProcess({ command: "knotd", args, log: join(root, "knot.log") });
  untilFinished({ [Symbol.asyncDispose]: async () => void (await knot.kill()) });
  return `127.0.0.1:${port}`;
}

it.runIf(canRun).each(installedBuilds("lego"))(
  "lego $version orders a wildcard by DNS-01 with a bound account, and renews it under another leader",
  { timeout: 480_000 },
  async ({ PATH }) => {
    vi.stubEnv("PATH", PATH);
    onTestFinished(() => void vi.unstubAllEnvs());
    const site = untilFinished(new Site());
    const [tsig, hmac] = [
      randomBytes(32).toString("base64"),
      randomBytes(32).toString("base64url"),
    ];
    const dnsServer = await startDns(site.root, tsig);
    const pebble = untilFinished(
      await startPebble({
        root: site.root,
        resolveTo: "127.0.0.1",
        dnsServer,
        validitySeconds: 90,
        bindings: { customer: hmac },
      }),
    );
    const [http, https] = await freePorts(2);
    const machines = [];
    for (const i of [1, 2, 3]) {
      const listen = [
        `--ingress-http=127.0.0.${i}:${http}`,
        `--ingress-https=127.0.0.${i}:${https}`,
      ];
      machines.push(await site.local(`n${i}`, ...listen));
    }
    const [first, second] = machines;
    await first.init();
    for (const machine of machines.slice(1)) {
      await machine.join((await first.api.membership.createJoinToken({ role: "manager" })).token);
    }
    await first.sees("voter up", "voter up", "voter up");

    const credentials = (key: string) => `RFC2136_NAMESERVER=${dnsServer}\r
RFC2136_TSIG_ALGORITHM=hmac-sha256.\nRFC2136_TSIG_KEY=acme\nRFC2136_TSIG_SECRET="${key}"\n`;
    const flags = [
      ...[...pebble.acmeArguments, "--eab-key-id=customer", "--eab-secret=hmac", "--dns=rfc2136"],
      ...["--dns-credentials=dns", `--dns-resolvers=${dnsServer}`, "--dns-propagation-check=off"],
    ];
    expect((await first.flotilla(...flags)).stderr).toContain("secret hmac does not exist");
    await first.api.secrets.set("secret", "hmac", `${hmac}\n`);
    await first.api.secrets.set("secret", "dns", credentials(randomBytes(32).toString("base64")));
    expect(await first.ok(...flags)).toContain("DNS-01:    rfc2136 for all names; secret dns");
    await expect(first.api.secrets.remove("secret", "dns")).rejects.toThrow("ACME settings");
    await first.api.ingress.setAcme({ email: "ops@example.com" });

    await first.api.put("web.service", { content: UNIT, desired: "launched" });
    const certificates = (what: string, holds) =>
      waitFor(
        what,
        async () => {
          const all = (await second.api.ingress.info()).routes.map((one) => one.certificate);
          expect(all.filter(holds), JSON.stringify(all)).toHaveLength(2);
          return all;
        },
        { timeoutMs: 150_000 },
      );
    const [failing] = await certificates("failures", ({ state }) => state === "failing");
    // Newer versions call the provider dnsupdate.
    expect(failing.error).toMatch(/lego: .*(rfc2136|dnsupdate): /);

    await first.api.secrets.set("secret", "dns", credentials(tsig));
    const issued = await certificates(
      "both",
      (one) => one.state === "valid" && one.source === "acme",
    );
    const trusted = { ca: readFileSync(pebble.rootFile, "utf8") };
    const visit = () => request({ ip: "127.0.0.2", http, https }, `https://a.${ZONE}`, trusted);
    const { serial, status } = await waitFor("HTTPS", visit);
    expect(status).toBe(308);

    expect((await second.api.cluster()).engine).toBe(first.id);
    await first.stop();
    const before = pebble.issued();
    const last = Math.max(...issued.map(({ expiresAt }) => expiresAt));
    await certificates("renewals", (one) => one.source === "acme" && one.expiresAt > last);
    await waitFor("the new certificate", async () => (await visit()).serial !== serial);
    expect(pebble.issued()).toBeGreaterThan(before);
    const isLeft = (name: string) => name.startsWith(`flotilla-lego-${first.id}`);
    expect(readdirSync("/run").filter(isLeft)).toEqual([]);
  },
);
