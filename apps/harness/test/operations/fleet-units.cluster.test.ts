// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is systemd's syntax, not a template
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_SYSTEMD, SystemdHost } from "../../src/cluster/systemd-host.js";
import { FLOTILLA, FLOTILLAD, waitFor } from "../../src/index.js";
import { LONG_LEASES } from "../support.js";

if (NO_SYSTEMD) console.warn(`skipped: ${NO_SYSTEMD}`);

const ADDRESS = "127.0.0.7";
const SLEEP = "[Service]\nExecStart=/bin/sleep 1000\n";
/** Stays in the state `activating` until the test creates its gate. */
const gated = (gate: string): string =>
  `[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'until [ -e ${gate} ]; do sleep 0.05; done'\n`;

describe.skipIf(NO_SYSTEMD).concurrent("units written for fleet, on a host with systemd", () => {
  let directory: string;
  let host: SystemdHost;

  const write = (path: string, text: string): Promise<string> =>
    host.sh('mkdir -p "$(dirname "$1")"; printf %s "$2" >"$1"', path, text);
  /** Returns the command's output and its exit code. */
  const flotilla = (...args: string[]): Promise<string> =>
    host.sh('cd /root; code=0; node "$@" 2>&1 || code=$?; echo "exit $code"', FLOTILLA, ...args);
  const contentOf = (path: string): Promise<string> =>
    waitFor(path, async () => (await host.sh('cat "$1" 2>/dev/null || :', path)) || undefined);

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "flotilla-fleet-units-"));
    host = await SystemdHost.boot(directory);
    await write("/etc/systemd/system/docker.service", SLEEP);
    await write("/etc/systemd/system/stopped.service", SLEEP);
    await write("/etc/systemd/system/slow.service", gated("/tmp/gate"));
    const flags = [
      "--name=one",
      `--public-ip=${ADDRESS}`,
      "--listen-api=127.0.0.1:4100",
      "--data-dir=/var/lib/flotilla",
      "--enable-v2",
      LONG_LEASES,
    ];
    await host.sh(
      `ln -s docker.service /etc/systemd/system/alias.service
      systemctl daemon-reload
      systemctl start docker
      systemctl start --no-block slow
      systemd-run --unit=flotillad -p Delegate=yes -p CapabilityBoundingSet=~CAP_SYS_RESOURCE \
        -p StandardOutput=append:/run/flotillad.log -E COREOS_PUBLIC_IPV4=192.0.2.1 "$@"`,
      process.execPath,
      FLOTILLAD,
      ...flags,
    );
    await waitFor("the daemon", async () => (await flotilla("list-machines")).includes(ADDRESS));
  });

  afterAll(async () => {
    await host?.[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true, force: true });
  });

  it("an active host unit satisfies Requires=, also under an alias", async () => {
    const unit =
      "[Unit]\nRequires=docker.service alias.service\nAfter=docker.service absent.service";
    await write(
      "/root/app.service",
      `${unit}\n[Service]\nExecStart=/bin/sh -c 'echo up >/tmp/app'\n`,
    );
    expect(await flotilla("start", "app")).toContain("exit 0");
    expect(await contentOf("/tmp/app")).toBe("up\n");
  });

  it("a unit starts once the operator starts the host unit that it requires", async () => {
    const command = "ExecStart=/bin/sh -c 'systemctl is-active stopped >/tmp/late'";
    await write("/root/late.service", `[Unit]\nBindsTo=stopped.service\n[Service]\n${command}\n`);
    expect(await flotilla("start", "late")).toMatch(/with systemctl on that machine.*exit 1\n$/s);
    await waitFor("the reason", async () =>
      (await flotilla("explain", "late")).includes("stopped.service, which is neither loaded"),
    );
    await host.sh("systemctl start stopped");
    expect(await contentOf("/tmp/late")).toBe("active\n");
  });

  it("After= waits for a host unit that is starting", async () => {
    const command = "ExecStart=/bin/sh -c 'systemctl is-active slow >/tmp/after'";
    await write("/root/after.service", `[Unit]\nAfter=slow.service\n[Service]\n${command}\n`);
    await flotilla("start", "--no-block", "after");
    await waitFor("the unit to wait", async () =>
      (await contentOf("/run/flotillad.log")).includes('"onHost":["slow.service"]'),
    );
    await host.sh("touch /tmp/gate");
    expect(await contentOf("/tmp/after")).toBe("active\n");
  });

  it("an OOM score that cannot be lowered does not fail the unit, as under systemd", async () => {
    const command = "ExecStart=/bin/sh -c 'cat /proc/self/oom_score_adj >/tmp/oom'";
    await write("/root/oom.service", `[Service]\nOOMScoreAdjust=-1000\n${command}\n`);
    expect(await flotilla("start", "oom")).toContain("exit 0");
    expect(Number(await contentOf("/tmp/oom"))).toBeGreaterThan(-1000);
  });

  it.skipIf(!existsSync("/usr/bin/etcdctl"))(
    "a sidekick announces its machine's addresses with the v2 etcdctl",
    async () => {
      const etcdctl =
        "etcdctl --endpoints http://127.0.0.1:2379 --no-sync --timeout 60s --total-timeout 60s";
      const announce = `${etcdctl} set /announce/%i \${COREOS_PRIVATE_IPV4},\${COREOS_PUBLIC_IPV4} --ttl 600`;
      // The host has no /etc/environment.
      const service = `[Service]\nUser=nobody\nEnvironmentFile=/etc/environment\nExecStart=/usr/bin/${announce}\n`;
      await write("/root/announce@.service", service);
      await write("/root/announce@.service.d/api.conf", "[Service]\nEnvironment=ETCDCTL_API=2\n");
      expect(await flotilla("start", "announce@web1")).toContain("exit 0");
      const v2 = (command: string): Promise<string> =>
        host.sh(`ETCDCTL_API=2 ${etcdctl} ${command} || :`);
      const value = await waitFor(
        "the key",
        async () => (await v2("get /announce/web1")) || undefined,
      );
      expect(value).toBe(`${ADDRESS},192.0.2.1\n`);
      expect(await v2("ls --recursive --sort")).toBe("/announce\n/announce/web1\n");
    },
  );
});
