import { execFileSync } from "node:child_process";
import { readdir, readFile, readlink, statfs } from "node:fs/promises";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { readLayout } from "../src/cgroup/layout.js";
import { runs32Bit, write32BitProgram } from "./containers.js";
import { busyboxLayer, IMAGE_RUNTIMES, isolatedHost, layerOf, observeImage } from "./images.js";
import { temporaryDirectory } from "./support.js";

// A file without any test fails.
if (IMAGE_RUNTIMES.length === 0) test.skip("no container can be made here", () => {});

describe.each(IMAGE_RUNTIMES)("the isolation of an image container on %s", (oci) => {
  test("links in the image never lead to the host", async () => {
    const outside = await layerOf("echo host-user:x:77:77::/:/bin/sh >passwd");
    const linked = await layerOf(
      `mkdir etc; ln -s ${outside}/passwd etc/passwd; ln -s ${outside}/hosts etc/hosts;` +
        ` for name in dev proc sys volume; do ln -s ${outside} $name; done;` +
        ` ln -s ../../../../../../../..${outside}/made up`,
    );
    const { text } = await observeImage({ oci }, { layers: [await busyboxLayer(), linked] });
    const volume = await temporaryDirectory();
    const mounts = [{ kind: "bind", source: volume, path: "/volume", populate: true }] as const;
    const options = { mounts, process: { workingDirectory: "/up" } };
    expect(
      await text("touch /volume/x; pwd; cat /proc/1/comm; stat -c %t:%T /dev/null", options),
    ).toBe(`${outside}/made\nsh\n1:3\n`);
    await expect(text("true", { process: { user: "host-user" } })).rejects.toThrow(/not known/);
    expect(await readdir(outside)).toEqual(["passwd"]);
    expect(await readdir(volume)).not.toContain("passwd");
  });

  test("mounts over /proc, and a working directory in /proc/self/fd, are refused", async () => {
    const linked = await layerOf("ln -s /proc/self/fd/7 cwd; ln -s /proc/sys volume");
    const layers = [await busyboxLayer(), linked];
    const { text, start, enter } = await observeImage({ oci }, { layers });
    for (const path of ["/", "/proc/sys", "/volume"]) {
      await expect(text("true", { mounts: [{ kind: "tmpfs", path }] })).rejects.toThrow(
        /cannot be a mount target/,
      );
    }
    const directories = ["/proc/self/fd/7", "/cwd"];
    for (const workingDirectory of directories) {
      await expect(text("true", { process: { workingDirectory } })).rejects.toThrow(/in \/proc/);
    }
    await start();
    for (const workingDirectory of directories) {
      await expect(enter("true", { workingDirectory })).rejects.toMatchObject({ step: "CHDIR" });
    }
  });

  test.each([
    ["private", false],
    ["host", false],
    ["host", true],
  ] as const)(
    "it has no host descriptor, device, kernel setting or cgroup to write to (user namespace %s, read-only %s)",
    async (userNamespace, readOnly) => {
      const nodes = await layerOf("mknod -m 666 zero c 1 5; mkdir v; mknod -m 666 v/zero c 1 5");
      const layers = [await busyboxLayer(), nodes];
      const { start, enter, runtime } = await observeImage({ oci }, { layers, tasksMax: 50 });
      const source = await temporaryDirectory();
      const mounts = [
        { kind: "bind", source, path: "/v", populate: true },
        { kind: "bind", source, path: "/ro", readOnly: true },
      ] as const;
      const { pid } = await start({ userNamespace, readOnly, mounts, network: "host" });
      expect(await enter("echo $(ls /proc/1/fd) / $(ls /proc/self/fd)")).toBe("0 1 2 / 0 1 2 3\n");
      const attempts = [
        "head -c1 /zero",
        "head -c1 /v/zero",
        "touch /ro/x",
        ...(readOnly ? ["touch /x"] : []),
        "mknod /dev/other c 1 5",
        "echo x >/proc/sys/kernel/domainname",
        "mount -t tmpfs none /data",
        "unshare -U true",
      ];
      const script = attempts.map((attempt) => `(${attempt}) 2>/dev/null && echo '${attempt}'`);
      expect(await enter(script.join("; "))).toBe("");
      const table = (await readFile(`/proc/${pid}/mounts`, "utf8")).split("\n");
      const kernel = table.filter((line) => /^\S+ \S+ (cgroup2?|sysfs) /.test(line));
      expect(kernel.filter((line) => !/ ro,/.test(line))).toEqual([]);
      expect(kernel.length).toBeGreaterThan(runtime.cgroups === "none" ? 0 : 1);
      expect(await enter("find /sys/fs/cgroup -name release_agent")).toBe("");
    },
  );

  test("a FIFO as /etc/passwd does not block the start", async () => {
    const layers = [await busyboxLayer(), await layerOf("mkdir etc; mkfifo etc/passwd")];
    const { text } = await observeImage({ oci }, { layers });
    await expect(text("true", { process: { user: "web" } })).rejects.toThrow(/not known/);
  });

  test("environment values stay on tmpfs, readable by root only, and off command lines", async () => {
    const { start, directory, root, sandbox } = await observeImage({ oci, adoptMs: 60_000 });
    const value = `value-${Math.random()}`;
    await start({ process: { environment: { TOKEN: value } } });
    const holding = (...paths: string[]) =>
      execFileSync("sh", ["-c", 'grep -rlF "$@" || true', "sh", value, ...paths], {
        encoding: "utf8",
      });
    expect(holding(directory, root.upper, root.work)).toBe("");
    const pids = await sandbox.pids();
    expect(holding(...pids.map((pid) => `/proc/${pid}/cmdline`))).toBe("");
    const bundles = await readlink(join(directory, "bundles"));
    expect((await statfs(bundles)).type).toBe(0x0102_1994);
    const [file = ""] = holding(bundles).split("\n");
    expect(() => execFileSync("cat", [file], { uid: 65534, stdio: "pipe" })).toThrow(/denied/);
  });

  test.runIf(readLayout().unified)(
    "only those with CAP_NET_BIND_SERVICE bind the host's low ports",
    async () => {
      const { text, shell, output } = await observeImage({ oci, ...(await isolatedHost()) });
      const bind = "busybox httpd -p 127.0.0.1:80 2>/dev/null && echo bound || echo refused";
      const network = "host";
      const [web, name] = [{ user: "web" }, ["CAP_NET_BIND_SERVICE"]];
      expect(await text(bind, { network, process: web })).toBe("refused\n");
      await shell(bind, { user: "65534" });
      expect(output.stdout).toBe("refused\nrefused\n");
      expect(await text(bind, { network })).toBe("bound\n");
      expect(await text(bind, { network, capabilities: { drop: name } })).toBe("refused\n");
      expect(await text(bind, { network, process: web, capabilities: { add: name } })).toBe(
        "bound\n",
      );
      expect(await text(bind, { network: "none", process: web })).toBe("bound\n");
    },
  );

  test.runIf(runs32Bit)("32-bit programs pass the system call filter", async () => {
    const layer = await layerOf("");
    await write32BitProgram(join(layer, "old"));
    const { sandbox, specOf } = await observeImage({ oci }, { layers: [layer] });
    const running = await sandbox.exec(specOf("", { process: { path: "/old" } }));
    expect(await running.exited).toEqual({ type: "exited", code: 32 });
  });

  test("layers that cannot be ID-mapped mean a warning, or an error if a user namespace is required", async () => {
    const unmappable = await temporaryDirectory();
    const host = await isolatedHost(`mount -t ramfs none ${unmappable}`);
    const layers = [unmappable, await busyboxLayer()];
    const { text, warnings } = await observeImage({ oci, ...host }, { layers });
    await expect(text("true", { userNamespace: "private" })).rejects.toThrow(
      /cannot use a user namespace/,
    );
    expect(await text("readlink /proc/self/ns/user")).toBe(
      `${await readlink("/proc/self/ns/user")}\n`,
    );
    expect(warnings.map(({ message }) => message)).toEqual([
      expect.stringContaining(`runs without a user namespace: ${unmappable}`),
    ]);
  });

  test("a volume that cannot be ID-mapped is mounted with a warning", async () => {
    const { text, warnings } = await observeImage({ oci });
    const mounts = [{ kind: "bind", source: "/proc/version", path: "/version" }] as const;
    expect(await text("stat -c %u /version", { mounts })).toBe("65534\n");
    expect(warnings[0]?.message).toMatch(/^\/proc\/version does not support ID-mapped mounts/);
  });
});
