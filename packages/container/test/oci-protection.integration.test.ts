import { existsSync, readlinkSync } from "node:fs";
import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { Protection } from "../src/index.js";
import { busyboxRoot, CONTAINER_CASES } from "./containers.js";
import { observe, PATH, temporaryDirectory, testRuntime } from "./support.js";

// A file without any test fails.
if (CONTAINER_CASES.length === 0) test.skip("no container can be made here", () => {});

describe.each(CONTAINER_CASES)("protection in a container, $oci, cgroups $cgroups", (options) => {
  async function container() {
    const rootDirectory = await busyboxRoot();
    const observed = await observe(await testRuntime(options), { rootDirectory });
    const seen = async (script: string, protection: Protection): Promise<string> => {
      const before = observed.output.stdout.length;
      await observed.shell(script, { protection, environment: { PATH } });
      return observed.output.stdout.slice(before).trim().replace(/\s+/g, " ");
    };
    return { rootDirectory, seen, ...observed };
  }

  test("paths resolve in the container's root, and bind sources on the host", async () => {
    const { rootDirectory, seen } = await container();
    const source = await temporaryDirectory();
    await writeFile(join(source, "file"), "machine");
    await mkdir(join(rootDirectory, "data/open"));
    await mkdir(join(rootDirectory, "hidden"));
    await writeFile(join(rootDirectory, "hidden/file"), "");
    // Out of the container it would lead to the machine's.
    const own = await temporaryDirectory();
    await mkdir(join(rootDirectory, own), { recursive: true });
    await symlink(own, join(rootDirectory, "link"));
    const mounts: Protection["mounts"] = [
      { kind: "read-only", path: "/" },
      { kind: "keep", path: "/data/open" },
      { kind: "inaccessible", path: "/hidden" },
      { kind: "inaccessible", path: "/etc/group" },
      { kind: "temporary", path: "/link", options: "mode=755" },
      { kind: "bind", source, path: "/bound", readOnly: true },
      { kind: "bind", source: await temporaryDirectory(), path: "/new" },
      { kind: "temporary", path: "/new/inner", options: "mode=755" },
      { kind: "read-only", path: "/new/inner" },
      { kind: "keep", path: "/bound/file" },
      { kind: "read-only", path: "/not-there", optional: true },
    ];
    const script = `touch /data/x || echo read-only; touch /data/open/x && echo writable;
      ls /hidden; cat /etc/group; cat /bound/file; touch /bound/x || echo " bound"; touch /link/x && ls ${own};
      touch /new/x && touch /new/inner/x || echo inner; echo changed >/bound/file && cat /bound/file`;
    expect(await seen(script, { mounts })).toBe("read-only writable machine bound x inner changed");
    expect(await seen("ls /hidden /bound; touch /data/x && echo open", {})).toMatch(/file.*open$/);
    expect(existsSync(join(rootDirectory, own, "x")) || existsSync(join(own, "x"))).toBe(false);
  });

  test("a program that is bound has the name that it is given", async () => {
    const { run, output } = await container();
    const mounts: Protection["mounts"] = [
      { kind: "bind", source: "/bin/busybox", path: "/bound/program" },
    ];
    const argv = ["cat", "/proc/self/cmdline"];
    await run({ path: "/bound/program", argv, protection: { mounts } });
    expect(output.stdout).toBe("cat\0/proc/self/cmdline\0");
  });

  test("applies /proc, /dev and noexec mounts", async () => {
    const { seen } = await container();
    const mounts: Protection["mounts"] = [
      { kind: "inaccessible", path: "/proc/cpuinfo" },
      { kind: "processes", options: "hidepid=invisible,subset=pid" },
      { kind: "temporary", path: "/dev/own", options: "mode=755" },
      { kind: "bind", source: "/dev/full", path: "/dev/of-the-machine", readOnly: true },
      { kind: "bind", source: "/dev/not-there", path: "/dev/not-there", optional: true },
      { kind: "not-executable", path: "/" },
      { kind: "executable", path: "/bin" },
    ];
    const script = `cat /proc/cpuinfo; ls /proc/meminfo || echo "few files"; touch /dev/own/x && ls /dev/own /dev/of-the-machine;
      echo true >/data/x; chmod 755 /data/x; /data/x || echo "not run"`;
    expect(await seen(script, { mounts })).toBe(
      "few files /dev/of-the-machine /dev/own: x not run",
    );
  });

  test("one network and one IPC for all containers of a sandbox", async () => {
    const { seen } = await container();
    const look = "readlink /proc/self/ns/net; readlink /proc/self/ns/ipc";
    const own = await seen(look, { namespaces: ["network", "ipc"] });
    expect(await seen(look, { namespaces: ["network", "ipc"] })).toBe(own);
    const [network, ipc] = (await seen(look, {})).split(" ");
    expect(network).toBe(readlinkSync("/proc/self/ns/net"));
    expect(own).toBe(`${own.split(" ")[0]} ${ipc}`);
    expect(own).not.toContain(network);
  });

  test("capabilities: those that are asked for in place of the usual", async () => {
    const { seen } = await container();
    const script =
      "while read k v; do case $k in CapBnd:|CapAmb:) echo $v;; esac; done </proc/self/status";
    const ambient = { capabilities: ["CAP_CHOWN", "CAP_KILL"], ambientCapabilities: ["CAP_KILL"] };
    expect(await seen(script, ambient)).toBe("0000000000000021 0000000000000020");
    expect(await seen(script, { droppedCapabilities: ["CAP_KILL"] })).toMatch(/^0000000020000400 /);
  });

  test("system calls: the usual filter and one's own", async () => {
    const { seen, shell } = await container();
    const rules = [{ calls: ["mkdir", "mkdirat"], outcome: 13 }];
    const denying: Protection = { systemCalls: [{ rules, otherwise: "allow" }] };
    const script = "mkdir /data/x 2>&1; mount -t tmpfs none /data 2>&1";
    expect(await seen(script, denying)).toMatch(/x': Permission denied.*mount: permission denied/);
    const killing = {
      systemCalls: [{ rules: [{ calls: ["mkdir"], outcome: "kill" }], otherwise: "allow" }],
    } as const;
    expect(await shell("exec mkdir /data/x", { protection: killing })).toMatchObject({
      signal: "SIGSYS",
    });
  });
});
