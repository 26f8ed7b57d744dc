import { execFileSync } from "node:child_process";
import { readFileSync, readlinkSync } from "node:fs";
import { canCreateNetworks, TestNetwork } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { IMAGE_RUNTIMES, isolatedHost, observeImage } from "./images.js";

const RUNTIMES = canCreateNetworks() ? IMAGE_RUNTIMES : [];
if (RUNTIMES.length === 0) test.skip("needs root, crun or runc, and network namespaces", () => {});

let lan: TestNetwork | undefined;
beforeAll(async () => {
  if (RUNTIMES.length > 0) lan = await TestNetwork.create();
});
afterAll(() => lan?.[Symbol.asyncDispose]());

async function namespace() {
  const { ip, enter } = await lan!.addHost("box");
  return { namespacePath: `/proc/${enter[2]}/ns/net`, address: ip };
}

const CASES = RUNTIMES.flatMap((oci) => (["private", "host"] as const).map((one) => [oci, one]));

describe.each(CASES)("a container on %s with user namespace %s", (oci, userNamespace) => {
  test("joins a prepared network namespace, and so do processes that enter it", async () => {
    const network = await namespace();
    const { start, enter, warnings } = await observeImage({ ...(await isolatedHost()), oci });
    const before = readFileSync("/proc/sys/net/core/somaxconn", "utf8");
    await start(
      {
        network,
        userNamespace,
        hostname: "web-1",
        sysctls: { "net.core.somaxconn": "777", "kernel.msgmax": "9000" },
        capabilities: { add: ["CAP_NET_RAW"] },
        dns: { servers: ["10.77.0.254"], search: [], options: ["ndots:0"] },
        process: { user: "1000" },
      },
      "mkdir /dev/shm/www; ls /sys/class/net >/dev/shm/www/index.html;" +
        " httpd -p 80 -h /dev/shm/www && echo ready; exec sleep 1000",
    );
    const client = `--net=${(await namespace()).namespacePath}`;
    const get = [client, "busybox", "wget", "-qO-", `http://${network.address}/`];
    expect(
      execFileSync("nsenter", get, { encoding: "utf8", env: { PATH: process.env.PATH } }),
    ).toMatch(/^eth0\n(.*\n)*lo\n/);
    const script =
      "readlink /proc/self/ns/net; hostname -i; cat /etc/resolv.conf;" +
      " cd /proc/sys; cat net/core/somaxconn kernel/msgmax";
    expect((await enter(script)).split("\n").slice(0, 6)).toEqual([
      readlinkSync(network.namespacePath),
      network.address,
      "nameserver 10.77.0.254",
      "options ndots:0",
      "777",
      "9000",
    ]);
    expect(readFileSync("/proc/sys/net/core/somaxconn", "utf8")).toBe(before);
    const idle = warnings.filter(({ message }) => message.includes("CAP_NET_RAW has no effect"));
    expect(idle).toHaveLength(userNamespace === "private" ? 1 : 0);
  });
});

test.skipIf(RUNTIMES.length === 0)("a bad namespace or sysctl fails the start", async () => {
  const { text } = await observeImage({ ...(await isolatedHost()), oci: RUNTIMES[0] });
  const network = await namespace();
  const at = (namespacePath: string) => text("true", { network: { ...network, namespacePath } });
  await expect(at("/nowhere")).rejects.toThrow("cannot open the network namespace /nowhere");
  // The helper runs in a namespace of this test, which stands for the host's.
  await expect(at("/proc/self/ns/net")).rejects.toThrow("is the host's network namespace");
  await expect(text("true", { network, sysctls: { "net.ipv4.nope": "1" } })).rejects.toThrow(
    "cannot set the sysctl net.ipv4.nope to 1",
  );
});
