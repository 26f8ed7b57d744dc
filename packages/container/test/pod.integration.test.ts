import { readFileSync, readlinkSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { IMAGE_RUNTIMES, isolatedHost, observeImage } from "./images.js";

if (IMAGE_RUNTIMES.length === 0) test.skip("needs root, and crun or runc", () => {});

const CASES = IMAGE_RUNTIMES.flatMap((oci) => ["private", "host"].map((one) => [oci, one]));
const NAMESPACES = "for n in net ipc uts; do readlink /proc/self/ns/$n; done";

describe.each(CASES)("a pod on %s with user namespace %s", (oci, userNamespace) => {
  test("gives its namespaces to one container after another, and to entering processes", async () => {
    const { runtime, text, start, enter } = await observeImage({ ...(await isolatedHost()), oci });
    await expect(text("true", { pod: "pod" })).rejects.toThrow("pod pod is not running");
    const sandbox = await runtime.create({ id: "pod" });
    const pod = { hostname: "shared", network: "none", userNamespace };
    const { pid, executed } = await sandbox.exec({ path: "", argv: [], environment: {}, pod });
    expect(await executed).toBeUndefined();
    const namespaces = ["net", "ipc", "uts"].map((type) => readlinkSync(`/proc/${pid}/ns/${type}`));
    const hostLimit = readFileSync("/proc/sys/kernel/msgmax", "utf8");

    const first = { pod: "pod", process: { user: "1000" }, sysctls: { "kernel.msgmax": "9000" } };
    const script = `echo kept >/dev/shm/index.html; touch /dev/mqueue/queue; ${NAMESPACES}`;
    expect((await text(script, first)).trim().split("\n")).toEqual(namespaces);
    await start({ pod: "pod" }, "httpd -p 80 -h /dev/shm && echo ready; exec sleep 1000");
    const seen = await enter(
      `${NAMESPACES}; hostname; wget -qO- 127.0.0.1; stat -c %u /dev/shm/* /dev/mqueue/*; cat /proc/sys/kernel/msgmax`,
    );
    expect(seen.trim().split("\n")).toEqual([
      ...namespaces,
      "shared",
      "kept",
      "1000",
      "1000",
      "9000",
    ]);
    expect(readFileSync("/proc/sys/kernel/msgmax", "utf8")).toBe(hostLimit);
    // It keeps no file system of the host busy.
    expect(readFileSync(`/proc/${pid}/mounts`, "utf8").trim().split("\n")).toHaveLength(3);
  });
});
