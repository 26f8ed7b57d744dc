import { execFileSync } from "node:child_process";
import { readdir, readFile, readlink, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isAlive } from "@flotilla/test-support";
import { describe, expect, onTestFinished, test } from "vitest";
import { findInit } from "../src/image/support.js";
import { openPseudoTerminal } from "../src/index.js";
import {
  busyboxLayer,
  hasTini,
  IMAGE_RUNTIMES,
  layerOf,
  observeImage,
  stopTini,
} from "./images.js";
import { observe, temporaryDirectory, until } from "./support.js";

const listing = (directory: string) =>
  execFileSync("find", [".", "-mindepth", "1", "-printf", "%P %y %U:%G\n"], { cwd: directory })
    .toString()
    .trim()
    .split("\n")
    .sort();

// A file without any test fails.
if (IMAGE_RUNTIMES.length === 0) test.skip("no container can be made here", () => {});

describe.each(IMAGE_RUNTIMES)("an image container on %s", (oci) => {
  test("has its own namespaces, podman's capabilities, and reports its exit code", async () => {
    const { sandbox, output, specOf, start, enter, warnings } = await observeImage({ oci });
    const failing = await sandbox.exec(specOf("echo $$ $HOME; hostname; echo oops >&2; exit 7"));
    expect(await failing.executed).toBeUndefined();
    expect(await failing.exited).toEqual({ type: "exited", code: 7 });
    expect(output).toEqual({ stdout: "1 /\ntest\n", stderr: "oops\n" });

    const { pid } = await start();
    for (const name of ["pid", "net", "mnt", "ipc", "user", "uts", "cgroup"]) {
      const [own, host] = [`/proc/${pid}/ns/${name}`, `/proc/self/ns/${name}`];
      expect(await readlink(own)).not.toBe(await readlink(host));
    }
    expect((await stat(`/proc/${pid}`)).uid).toBeGreaterThan(65535);
    const restrictions = "CapEff:\t00000000800405fb\nNoNewPrivs:\t1\nSeccomp:\t2\n";
    expect(
      await enter("grep -hE '^(CapEff|NoNewPrivs|Seccomp):' /proc/1/status /proc/$$/status"),
    ).toBe(restrictions.repeat(2));
    expect(await enter("ip -o link | cut -d' ' -f2,3 | grep UP")).toBe(
      "lo: <LOOPBACK,UP,LOWER_UP>\n",
    );
    expect(warnings).toEqual([]);
  });

  test.each(["private", "host"] as const)(
    "keeps only its changes in the upper directory, unshifted (user namespace: %s)",
    async (userNamespace) => {
      const base = await layerOf("mkdir -p old/sub; echo a >gone; echo base >kept; chown 7:8 kept");
      const top = await layerOf(
        "mknod gone c 0 0; echo top >erase; mkdir run var; ln -s /run var/run",
      );
      const layers = [await busyboxLayer(), base, top];
      const { text, root } = await observeImage({ oci }, { layers, notify: true });
      const mounts = [
        { kind: "bind", source: await layerOf("echo bound >f"), path: "/var/run/a/b" },
        { kind: "tmpfs", path: "/scratch" },
      ] as const;
      const script =
        "test -e /gone || stat -c %u:%g /kept; cat /run/a/b/f; echo more >>/kept; rm /erase;" +
        " touch /new /scratch/x; chown 1234:1235 /new; rm -r /old; mkdir /old; echo x >>/etc/hosts";
      const process = { workingDirectory: "/made/here" };
      expect(await text(script, { mounts, userNamespace, process })).toBe("7:8\nbound\n");
      expect(listing(root.upper)).toEqual([
        "erase c 0:0",
        "kept f 7:8",
        "new f 1234:1235",
        "old d 0:0",
      ]);
      expect(await readFile(join(base, "kept"), "utf8")).toBe("base\n");
      // A restart continues with the same upper directory.
      expect(await text("cat /kept; ls /old", { userNamespace })).toBe("base\nmore\n");
    },
  );

  test("runs as a user of the image, who can reopen the standard streams, under any umask", async () => {
    const { text } = await observeImage({ oci });
    const before = process.umask(0o077);
    onTestFinished(() => void process.umask(before));
    const script =
      "id; grep CapEff /proc/$$/status; cat /etc/hostname >/dev/stdout; echo e >/dev/stderr";
    expect(await text(script, { hostname: "web.example", process: { user: "web" } })).toBe(
      "uid=1234(web) gid=1235(web) groups=1235(web),1240(extra)\nCapEff:\t0000000000000000\nweb.example\ne\n",
    );
    expect(
      await text("su web -c 'echo dropped >/dev/stderr'; ulimit -n", {
        process: { limits: { NOFILE: { soft: 100, hard: 200 } } },
      }),
    ).toBe("100\ndropped\n");
    expect(await text("id", { userNamespace: "host", process: { user: "4321" } })).toBe(
      "uid=4321 gid=0(root) groups=0(root)\n",
    );
    expect((await stat("/dev/null")).uid).toBe(0);
  });

  test("mounts volumes, tmpfs, secrets and devices on a read-only root", async () => {
    const content = await layerOf(
      "mkdir -m 750 db; echo seed >db/f; chown -R 1234:1235 db; mkdir run; echo r >run/r",
    );
    const { text } = await observeImage({ oci }, { layers: [await busyboxLayer(), content] });
    const [volume, secrets] = [
      await temporaryDirectory(),
      await layerOf("echo hush >key; chmod 400 key"),
    ];
    const options = {
      readOnly: true,
      shmSizeBytes: 1 << 20,
      devices: [{ source: "/dev/zero", path: "/dev/mine", readOnly: true }],
      mounts: [
        { kind: "secret", source: join(secrets, "key"), path: "/run/secrets/key" },
        { kind: "secret", source: secrets, path: "/run/credentials" },
        { kind: "bind", source: volume, path: "/db", populate: true },
        { kind: "bind", source: await layerOf("chmod 777 ."), path: "/fixed", readOnly: true },
        { kind: "tmpfs", path: "/run", populate: true, options: ["size=1m"] },
      ],
      process: { user: "web" },
    } as const;
    const script =
      "cat /db/f /run/r /run/secrets/key /run/credentials/key; echo changed >/db/f; head -c3 /dev/mine | wc -c;" +
      " df /dev/shm | grep -c ' 1024 '; touch /x /fixed/x /run/secrets/key; echo >/dev/mine";
    expect((await text(script, options)).split("\n")).toEqual([
      ...["seed", "r", "hush", "hush", "3", "1"],
      ...["/x", "/fixed/x", "/run/secrets/key"].map(
        (path) => `touch: ${path}: Read-only file system`,
      ),
      expect.stringMatching(/Permission denied/),
      "",
    ]);
    expect(listing(volume)).toEqual(["f f 1234:1235"]);
    expect(await stat(volume)).toMatchObject({ uid: 1234, mode: 0o40750 });
    expect(await text("cat /db/f", options)).toBe("changed\n");
  });

  test("applies host entries, DNS settings, sysctls and capability changes", async () => {
    const linked = await layerOf("mkdir etc; ln -s /run/systemd/resolv.conf etc/resolv.conf");
    const { text } = await observeImage({ oci }, { layers: [await busyboxLayer(), linked] });
    const script =
      "cat /etc/resolv.conf /proc/sys/net/ipv4/ip_default_ttl; grep -v :: /etc/hosts; grep CapEff /proc/1/status";
    expect(
      await text(script, {
        dns: { servers: ["127.0.0.9"], search: ["a.test", "b.test"] },
        hosts: [{ name: "db", address: "127.0.0.8" }],
        sysctls: { "net.ipv4.ip_default_ttl": "77" },
        capabilities: { drop: ["ALL"], add: ["CAP_KILL"] },
      }),
    ).toBe(
      "nameserver 127.0.0.9\nsearch a.test b.test\n77\n127.0.0.1\tlocalhost\n127.0.0.8\tdb\n" +
        "127.0.1.1\ttest\nCapEff:\t0000000000000020\n",
    );
  });

  test("can be entered, with or without a terminal, while other processes run on the host", async () => {
    const { sandbox, specOf, start, enter, shell, output } = await observeImage({ oci });
    await expect(enter("true")).rejects.toMatchObject({ code: "no-process" });
    const process = { user: "web", workingDirectory: "/data", environment: { A: "1", B: "2" } };
    const main = await start({ process });
    await until(async () => (await readFile(`/proc/${main.pid}/comm`, "utf8")) === "sleep\n");
    await expect(start()).rejects.toMatchObject({ code: "exists" });
    expect(
      await enter("echo $A $B $(id -u) $PWD; cat /proc/1/comm", { environment: { B: "3" } }),
    ).toBe("1 3 1234 /data\nsleep\n");
    expect(await enter("id -u >/dev/stderr", { user: "root" })).toBe("0\n");
    await expect(enter("", { path: "missing" })).rejects.toMatchObject({ exitCode: 203 });
    await shell(`cat /proc/${main.pid}/comm`);
    expect(output.stdout).toBe("sleep\n");

    using terminal = await openPseudoTerminal({ rows: 31, columns: 91 });
    let screen = "";
    terminal.output.on("data", (data) => {
      screen += data;
    });
    const stdin = { terminal: terminal.path, taken: "fail" } as const;
    const streams = { container: "enter", stdin, stdout: "stdin", stderr: "stdin" } as const;
    const script = "trap 'exit 9' INT; stty size </dev/tty; while :; do sleep 0.05; done";
    const interactive = await sandbox.exec(specOf(script, { process: streams }));
    await until(() => screen.includes("\n"));
    expect(screen).toBe("31 91\r\n");
    terminal.input.write("\x03");
    expect(await interactive.exited).toEqual({ type: "exited", code: 9 });

    const visitor = await sandbox.exec(specOf("sleep 1000", { process: { container: "enter" } }));
    await sandbox.signal(main.pid, "SIGTERM");
    expect(await main.exited).toMatchObject({ signal: "SIGTERM" });
    expect(await visitor.exited).toMatchObject({ signal: "SIGKILL" });
  });

  test.runIf(findInit())("forwards signals through an init", async () => {
    const { sandbox, start, output } = await observeImage({ oci });
    const script = "trap 'exit 3' USR1; echo $PPID ready; while :; do sleep 0.05; done";
    const main = await start({ init: true }, script);
    await sandbox.signal(main.pid, "SIGUSR1");
    expect(await main.exited).toEqual({ type: "exited", code: 3 });
    expect(output.stdout).toBe("1 ready\n");
  });

  test.runIf(hasTini)("an entrypoint that waits in sigtimedwait gets its signal", async () => {
    const { sandbox, root } = await observeImage({ oci });
    expect(await stopTini(sandbox, { root, network: "none" })).toEqual({ type: "exited", code: 3 });
  });

  test("is throttled to its CPU quota, sees the limit, and an OOM kill is detected", async ({
    skip,
  }) => {
    const limits = { cpuQuotaPercent: 50, cpuQuotaPeriodMs: 10, memoryMaxBytes: 48 << 20 };
    const { sandbox, start, enter, specOf } = await observeImage({ oci }, limits);
    if (sandbox.ignoredLimits.length > 0) return skip("no cpu or memory controller");
    const main = await start({}, "echo ready; while :; do :; done");
    const quota =
      "cd /sys/fs/cgroup; echo $(cat cpu.max cpu*/cpu.cfs_quota_us cpu*/cpu.cfs_period_us 2>&-)";
    expect(await enter(quota)).toBe("5000 10000\n");
    expect(await readFile(`/proc/${main.pid}/cgroup`, "utf8")).toMatch(
      /^(0:|\d+:cpu(,\w+)?):.*test\.service$/m,
    );
    const counters = `cat /sys/fs/cgroup/cpu.stat /sys/fs/cgroup/cpu*/cpu.stat 2>&-`;
    await until(async () => /^nr_throttled [1-9]/m.test(await enter(counters)));
    await sandbox.signal(main.pid, "SIGKILL");
    await main.exited;
    expect(await sandbox.oomKilled()).toBe(false);
    const hog = await sandbox.exec(specOf("exec dd if=/dev/zero of=/dev/null bs=200M count=1"));
    expect(await hog.exited).toMatchObject({ signal: "SIGKILL" });
    expect(await sandbox.oomKilled()).toBe(true);
  });

  test("explains why it cannot start, and starts afterwards", async () => {
    const { text, root } = await observeImage({ oci });
    const file = join(await temporaryDirectory(), "file");
    await writeFile(file, "");
    const bind = (source: string, path: string) =>
      ({ mounts: [{ kind: "bind", source, path }] }) as const;
    for (const [options, exitCode, message] of [
      [{ process: { path: "missing" } }, 203, /missing not found in the image \(PATH is /],
      [{ process: { path: "/missing" }, init: true }, 203, /\/missing not found in the image$/],
      [{ process: { user: "missing" } }, 217, /user missing is not known/],
      [{ process: { user: "3000000000" } }, 217, /3000000000 is above 2147745790/],
      [{ process: { workingDirectory: "/etc/passwd" } }, 200, /is not a directory/],
      [bind("/no/such/volume", "/v"), 226, /cannot mount \/no\/such\/volume/],
      [bind(file, "/data"), 226, /\/data is a directory in the image/],
      [{ devices: [{ source: file }] }, 226, /not a device node/],
    ] as const) {
      const expected = { exitCode, message: expect.stringMatching(message) };
      await expect(text("true", options)).rejects.toMatchObject(expected);
    }
    expect(await text("echo fine")).toBe("fine\n");
    root.layers.push("/no/such/layer");
    await expect(text("true")).rejects.toThrow(/layer \/no\/such\/layer: no such file/);
  });

  test("starts beside others, each from its own image, although one cannot be mounted", async () => {
    const { runtime, specOf, root } = await observeImage({ oci });
    const runAll = (round: string, brokenAt: number) =>
      Promise.all(
        [1, 2, 3, 4, 5].map(async (n) => {
          const own = await layerOf(`mkdir etc; echo u:x:10${n}:0::/:/bin/sh >etc/passwd`);
          // It exists, but only a directory can be a layer.
          const layers = [...root.layers, n === brokenAt ? join(own, "etc/passwd") : own];
          const [upper, work] = [`${own}-upper`, `${own}-work`];
          const { sandbox, output } = await observe(runtime, { id: `${round}-${n}` });
          const spec = specOf("id -u", { process: { user: "u" } });
          const container = { root: { layers, upper, work }, network: "none" } as const;
          const running = await sandbox.exec({ ...spec, container });
          await running.exited;
          return (await running.executed)?.step ?? output.stdout.trim();
        }),
      );
    expect(await runAll("intact", 0)).toEqual(["101", "102", "103", "104", "105"]);
    expect(await runAll("broken", 4)).toEqual(["101", "102", "103", "NAMESPACE", "105"]);
  });

  test("finds a program behind symbolic links", async () => {
    const script = "printf '#!/bin/sh\\necho %s\\n' $1 >$2; chmod +x $2";
    const top = await layerOf(
      `make() { ${script}; }; mkdir -p app/releases/5; make parent app/releases/run;` +
        " ln -s releases/5 app/current; ln -s /opt/tools/bin/tool tool",
    );
    const source = await layerOf(`make() { ${script}; }; make volume tool`);
    const { text } = await observeImage({ oci }, { layers: [await busyboxLayer(), top] });
    const process = { path: "../run", workingDirectory: "/app/current" };
    expect(await text("", { process })).toBe("parent\n");
    const mounts = [{ kind: "bind", source, path: "/opt/tools/bin" }] as const;
    expect(await text("", { mounts, process: { path: "/tool" } })).toBe("volume\n");
  });

  test("mounts a source with noLinks only if it leads through no symbolic link", async () => {
    const volume = await layerOf("mkdir -p real/a; echo seen >real/a/f; ln -s real link");
    const { text } = await observeImage({ oci });
    const read = (inner: string) =>
      text("cat /a/f", {
        mounts: [{ kind: "bind", source: `${volume}/${inner}/a`, path: "/a", noLinks: true }],
      });
    expect(await read("real")).toBe("seen\n");
    await expect(read("link")).rejects.toThrow(/leads through a symbolic link/);
  });

  test("leaves no process, mount or bundle when its sandbox is deleted", async () => {
    const { sandbox, start, directory, root, runtime } = await observeImage({ oci });
    const main = await start({}, "trap '' TERM; sleep 1000 & echo ready; wait");
    const bundles = await readlink(join(directory, "bundles"));
    const mounts = await readFile("/proc/self/mountinfo", "utf8");
    expect([bundles, root.upper].filter((path) => mounts.includes(path))).toEqual([]);
    const pids = await sandbox.pids();
    expect(pids).toContain(main.pid);
    await sandbox.delete();
    expect(pids.filter(isAlive)).toEqual([]);
    expect((await readdir(bundles)).sort()).toEqual(["owner", "stage"]);
    await runtime[Symbol.asyncDispose]();
    await expect(stat(bundles)).rejects.toThrow(/ENOENT/);
  });
});
