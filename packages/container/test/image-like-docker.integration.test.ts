import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { busyboxLayer, IMAGE_RUNTIMES, isolatedHost, layerOf, observeImage } from "./images.js";
import { until } from "./support.js";

if (IMAGE_RUNTIMES.length === 0) test.skip("needs root, and crun or runc", () => {});

/** A network namespace in a user namespace without mappings, as `@flotilla/network` creates it. */
async function preparedNetwork() {
  const holder = spawn("unshare", ["--user", "--net", "sh", "-c", "echo; exec cat"]);
  onTestFinished(() => void holder.kill());
  await once(holder.stdout, "data");
  const namespacePath = `/proc/${holder.pid}/ns/net`;
  execFileSync("nsenter", [`--net=${namespacePath}`, "busybox", "ip", "link", "set", "lo", "up"]);
  return { namespacePath, address: "127.0.0.1" };
}

const PING = "ping -c1 127.0.0.1 >/dev/null && echo answered";

describe.each(IMAGE_RUNTIMES)("a container on %s", (oci) => {
  test("uses large user and group IDs, which are not the host's", async () => {
    const archive = await layerOf("mkdir opt; echo a >opt/notes; chown -R 718322462:454177323 opt");
    const layers = [await busyboxLayer(), archive];
    const { start, enter, root } = await observeImage({ oci }, { layers });
    const { pid } = await start({ process: { user: "1000680000", group: "2147483647" } });
    expect(statSync(`/proc/${pid}`).uid).toBeGreaterThan(2 ** 31);
    const asRoot = "echo b >>/opt/notes; stat -c %u:%g /opt/notes; chown 1000680000 /opt";
    expect(await enter(asRoot, { user: "0" })).toBe("718322462:454177323\n");
    expect(await enter("touch /opt/own")).toBe("");
    const own = statSync(join(root.upper, "opt/own"));
    expect(own).toMatchObject({ uid: 1000680000, gid: 2147483647 });
  });

  test("opens raw sockets on its own network, but never on the host's", async () => {
    const { start, enter, text, sandbox, warnings } = await observeImage({
      ...(await isolatedHost()),
      oci,
    });
    const network = await preparedNetwork();
    // The second container finds the mapping in place, as one of a pod does.
    expect(await text(PING, { network, rawSockets: true })).toBe("answered\n");
    // Linux 6.1 hides `net.core.*` in a network that a user namespace owns.
    const sysctls = { "net.ipv4.ip_default_ttl": "77" };
    const { pid, exited } = await start({ network, rawSockets: true, sysctls });
    expect(statSync(`/proc/${pid}`).uid).toBeGreaterThan(0);
    expect(await enter(`${PING}; cat /proc/sys/net/ipv4/ip_default_ttl`)).toBe("answered\n77\n");
    expect(await enter("ip address add 10.0.0.9/32 dev lo")).toContain("not permitted");
    await sandbox.signal(pid, "SIGKILL");
    await exited;
    expect(warnings).toEqual([]);
    for (const userNamespace of ["private", "host"] as const) {
      const onHost = { network: "host", userNamespace, rawSockets: true } as const;
      expect(await text(PING, onHost)).toContain("permission denied");
    }
  });

  test.skipIf(!existsSync("/usr/bin/setfattr"))("executes a file with cap_net_raw", async () => {
    const capability = "0x0100000200200000000000000000000000000000";
    const program = await layerOf(
      `cp /bin/busybox ping; setfattr -n security.capability -v ${capability} ping`,
    );
    const { text } = await observeImage({ oci }, { layers: [await busyboxLayer(), program] });
    const options = { rawSockets: true, noNewPrivileges: false, process: { user: "1000" } };
    expect(await text(`/${PING}`, { ...options, network: await preparedNetwork() })).toBe(
      "answered\n",
    );
  });

  test("has a terminal of its own, whose last output comes before the exit", async () => {
    const { text, start, enter, sandbox } = await observeImage({ oci });
    const printed = await text("tty; echo $TERM >/dev/tty; seq 30000 >&2", { terminal: true });
    const numbers = Array.from({ length: 30_000 }, (_, index) => index + 1);
    expect(printed).toBe(["/dev/pts/0", "xterm", ...numbers, ""].join("\n"));
    await start(
      { terminal: true, init: true, process: { user: "1000" } },
      "echo ready >/dev/stdout; cat",
    );
    await until(async () => (await enter("ps -o comm")).includes("cat"));
    expect(await enter("test -t 1 || echo pipe")).toBe("pipe\n");
    await sandbox.signalAll("SIGTERM");
    await until(async () => (await sandbox.pids()).length === 0);
  });

  test("waits for input that stays open", async () => {
    const { text } = await observeImage({ oci });
    const script = "timeout 0.2 cat /dev/stdin; echo $?";
    expect(await text(script, { openStdin: true })).toMatch(/^143$/m);
  });

  test("has the runtime's OOM score unless it sets one, and so has a process that enters", async () => {
    const { text, start, enter } = await observeImage({ oci, oomScoreAdjust: () => 500 });
    const script = "cat /proc/self/oom_score_adj";
    expect(await text(script, { process: { oomScoreAdjust: 700 } })).toBe("700\n");
    await start();
    expect(await enter(`${script} /proc/1/oom_score_adj`)).toBe("500\n500\n");
  });

  test("has Docker's marker files, which are not among its changes", async () => {
    const { text, root } = await observeImage({ oci });
    expect(await text("ls /.dockerenv; readlink /etc/mtab", { dockerFiles: true })).toBe(
      "/.dockerenv\n/proc/mounts\n",
    );
    expect(readdirSync(root.upper)).toEqual([]);
  });

  test("syncs a durable root, and continues with its files", async () => {
    const { text, specOf, root } = await observeImage({ oci });
    const isVolatile = "grep ' / overlay' /proc/mounts | grep -c volatile";
    expect(await text(`echo kept >/file; rm /bin/yes; ${isVolatile}`)).toBe("1\n");
    const container = { ...specOf("").container, root: { ...root, durable: true } };
    const script = `cat /file; test -e /bin/yes || echo deleted; ${isVolatile}`;
    expect(await text(script, { process: { container } })).toBe("kept\ndeleted\n0\n");
  });
});
