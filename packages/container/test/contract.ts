// The contract that the supervisor relies on, for every backend. Engine-only cases come last.
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { isAlive, waitFor } from "@flotilla/test-support";
import { expect, onTestFinished, test } from "vitest";
import { openDockerEngine, openPseudoTerminal } from "../src/index.js";
import { OWNER, useBackend } from "./backends.js";
import { layerOf } from "./images.js";
import { temporaryDirectory, testRuntime, until } from "./support.js";

const LOOP = "while :; do sleep 0.05; done";
const ENTER = { container: "enter" } as const;

/** The live processes whose command line, with spaces between the words, matches. */
function processes(pattern: RegExp): number[] {
  const commandOf = (pid: number): string => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ");
    } catch {
      return "";
    }
  };
  return readdirSync("/proc")
    .map(Number)
    .filter((pid) => pid > 0 && pattern.test(commandOf(pid)) && isAlive(pid));
}

/** A script that runs until SIGKILL, and a function that finds its processes on the host. */
function ignoringSigterm() {
  const mark = randomUUID();
  const script = `: ${mark}; trap '' TERM; echo ready; ${LOOP}`;
  return { script, pids: () => processes(new RegExp(`^sh -c : ${mark}`)) };
}

/** Defines the contract's tests for one of `BACKENDS`. */
export function contractTests(name: string): void {
  const backend = useBackend(name);

  test("runs a command with its settings, mounts and input, and reports output and exit code", async () => {
    const { sandbox, specOf, output } = await backend.observe();
    const [volume, secrets] = [await temporaryDirectory(), await layerOf("echo hush >key")];
    const script = [
      "echo $$ $A $HOME $PWD $(hostname) $(id -G) $(ulimit -n) $#; cat /data/f /run/secrets/key -",
      "stat -c %u:%a /run/secrets/key; grep -o '^127.0.0.8.db' /etc/hosts",
      "grep -E '^(CapEff|CapBnd|NoNewPrivs|Seccomp):' /proc/1/status",
      "echo changed >/data/f; touch /scratch/x /x; exit 7",
    ].join("\n");
    const running = await sandbox.exec(
      specOf(script, {
        hostname: "web",
        readOnly: true,
        hosts: [{ name: "db", address: "127.0.0.8" }],
        capabilities: { drop: ["CAP_KILL"] },
        mounts: [
          { kind: "bind", source: volume, path: "/data", populate: true },
          { kind: "secret", source: join(secrets, "key"), path: "/run/secrets/key" },
          { kind: "tmpfs", path: "/scratch" },
        ],
        process: {
          user: "web",
          workingDirectory: "/etc",
          environment: { A: 'ü"1' },
          limits: { NOFILE: { soft: 100, hard: 200 } },
          stdin: { data: Buffer.from("input\n") },
        },
      }),
    );
    expect(await running.executed).toBeUndefined();
    expect(await running.exited).toEqual({ type: "exited", code: 7 });
    expect(output.stdout.split("\n")).toEqual([
      ...['1 ü"1 /data /etc web 1235 1240 100 0', "seed", "hush", "input", "1234:400"],
      ...["127.0.0.8\tdb", "CapEff:\t0000000000000000"],
      ...["CapBnd:\t00000000800405db", "NoNewPrivs:\t1", "Seccomp:\t2", ""],
    ]);
    expect(output.stderr).toBe("touch: /x: Read-only file system\n");
    expect(await readFile(join(volume, "f"), "utf8")).toBe("changed\n");
  });

  test("reports a failed start with systemd's code", async () => {
    const { text } = await backend.observe();
    await expect(text("", { process: { path: "missing" } })).rejects.toMatchObject({
      exitCode: 203,
      message: expect.stringContaining("missing"),
    });
    await expect(text("", { process: { user: "who" } })).rejects.toMatchObject({ exitCode: 217 });
    const mounts = [{ kind: "bind", source: "/nonexistent", path: "/a" }] as const;
    await expect(text("", { mounts })).rejects.toMatchObject({ exitCode: 226 });
  });

  test("applies limits, runs commands in the container, and stops it on an unhandled SIGTERM", async () => {
    const limits = { memoryMaxBytes: 128 << 20, tasksMax: 77, cpuQuotaPercent: 90 };
    const { sandbox, specOf, start, enter } = await backend.observe({}, limits);
    await expect(enter("true")).rejects.toMatchObject({ code: "no-process" });
    const main = await start({ process: { user: "web", environment: { A: "1", B: "2" } } });
    await expect(start()).rejects.toMatchObject({ code: "exists" });
    const files =
      "memory/memory.limit_in_bytes memory.max pids/pids.max pids.max cpu/*quota_us cpu.max";
    const script = `echo $A $B $(id -u) $(grep CapEff /proc/$$/status); cd /sys/fs/cgroup; cat ${files} 2>&- | cut -d' ' -f1`;
    expect(await enter(script, { environment: { B: "3" } })).toBe(
      "1 3 1234 CapEff: 0000000000000000\n134217728\n77\n90000\n",
    );
    await expect(enter("", { path: "missing" })).rejects.toMatchObject({ exitCode: 203 });
    // The failure is reported before its process has been reaped.
    await expect.poll(() => sandbox.stats()).toMatchObject({ tasks: 1 });

    // More than the buffers hold, in both directions at once.
    const directory = await temporaryDirectory();
    const [from, to, data] = [
      join(directory, "in"),
      join(directory, "out"),
      randomUUID().repeat(1e5),
    ];
    await writeFile(from, data);
    const streams = { stdin: { path: from }, stdout: { path: to, open: "truncate" } } as const;
    const copy = await sandbox.exec(specOf("cat; exit 3", { process: { ...ENTER, ...streams } }));
    expect(await copy.exited).toEqual({ type: "exited", code: 3 });
    expect((await readFile(to, "utf8")) === data).toBe(true);

    using terminal = await openPseudoTerminal({ rows: 31, columns: 91 });
    let screen = "";
    terminal.output.on("data", (chunk) => {
      screen += chunk;
    });
    const stdin = { terminal: terminal.path, taken: "fail" } as const;
    const sized = `trap 'exit 9' INT; until [ "$(stty size 2>&-)" = "31 91" ]; do sleep 0.05; done`;
    const interactive = await sandbox.exec(
      specOf(`${sized}; echo sized; ${LOOP}`, {
        process: { ...ENTER, stdin, stdout: "stdin", stderr: "stdin" },
      }),
    );
    await until(() => screen.includes("sized\r\n"));
    terminal.input.write("\x03");
    expect(await interactive.exited).toEqual({ type: "exited", code: 9 });

    // As after the timeout of a health check.
    const probe = ignoringSigterm();
    const hung = await sandbox.exec(specOf(probe.script, { process: ENTER }));
    await until(() => probe.pids().length > 0);
    await sandbox.signal(hung.pid, "SIGKILL");
    await until(() => probe.pids().length === 0);

    await sandbox.signal(main.pid, "SIGTERM");
    expect(await main.exited).toMatchObject({ signal: "SIGTERM" });
  });

  test("is adopted with its output, and then takes commands and signals", async () => {
    const [options, volume] = [{ adoptMs: 120_000 }, await temporaryDirectory()];
    const first = await backend.observe(options);
    const script = `trap 'exit 3' USR1; echo ready; until [ -e /v/go ]; do sleep 0.05; done; echo between; rm /v/go; ${LOOP}`;
    const mounts = [{ kind: "bind", source: volume, path: "/v" }] as const;
    await first.start({ mounts, process: { tag: "main", environment: { A: "kept" } } }, script);
    await first.runtime.detach();
    await writeFile(join(volume, "go"), "");
    await until(() => readdirSync(volume).length === 0);

    const next = await testRuntime({ ...backend.options, ...options, directory: first.directory });
    const sandbox = await next.adopt("test.service");
    let output = "";
    sandbox.onOutput = ({ data }) => {
      output += Buffer.from(data);
    };
    await until(() => output === "between\n");
    await (await sandbox.exec(first.specOf("echo $A", { process: ENTER }))).exited;
    expect(output).toBe("between\nkept\n");
    const main = sandbox.adopted!.find(({ tag }) => tag === "main")!;
    await sandbox.signal(main.pid, "SIGUSR1");
    expect(await main.exited).toEqual({ type: "exited", code: 3 });
  });

  test("does not outlive the deadline without a daemon, even if the engine hangs", async () => {
    const { runtime, start } = await backend.observe({ adoptMs: 120_000 });
    const { script, pids } = ignoringSigterm();
    await start({}, script);
    expect(pids()).not.toEqual([]);
    const { engine } = backend;
    if (engine) {
      process.kill(engine.pid, "SIGSTOP");
      onTestFinished(() => void process.kill(engine.pid, "SIGCONT"));
    }
    const helper = runtime.helperPid;
    runtime.hold(0);
    await runtime.detach();
    await until(() => pids().length === 0 && !isAlive(helper));
  });

  if (name !== "podman" && name !== "dockerd") return;

  test("removes its own leftovers, and no other container", async () => {
    const { engine, image } = backend;
    const create = (container: string, owner: string) =>
      engine.call("POST", `/containers/create?name=${container}`, {
        Image: image.id,
        Labels: { "flotilla.machine": owner },
      });
    const others = ["committed-copy", `flotilla-${OWNER}-of-another`];
    await create(others[0], OWNER);
    await create(others[1], "another");
    await create(`flotilla-${OWNER}-leftover`, OWNER);
    const runtime = await testRuntime(backend.options);
    await runtime[Symbol.asyncDispose]();
    expect(await engine.containers()).toEqual(others);
    for (const other of others) await engine.call("DELETE", `/containers/${other}`);
  });

  test("publishes ports, survives a restart of the engine, and is dead when its exit is reported", async () => {
    const { engine, host } = backend;
    const { sandbox, start, output } = await backend.observe();
    const { script, pids } = ignoringSigterm();
    const ports = [{ container: 80, host: 8080, protocol: "tcp" }];
    const serve = "httpd -h /data; (while sleep 0.1; do echo tick; done) &";
    const main = await start({ network: "bridge", ports }, script.replace(";", `; ${serve}`));
    const get = async (target: string) => {
      const [command, ...args] = [...host.enter, "curl", "-sS", "--noproxy", "*", `${target}/f`];
      return (await promisify(execFile)(command, args)).stdout;
    };
    expect(await get(`${host.ip}:8080`)).toBe("seed\n");
    expect(await get(sandbox.containerAddress!)).toBe("seed\n");

    await engine.kill();
    onTestFinished(() => engine.resume());
    const other = await backend.observe();
    await expect(other.text("true")).rejects.toThrow(
      `cannot reach the Docker Engine at ${engine.socket}: the socket does not exist`,
    );
    await engine.resume();
    output.stdout = "";
    await until(() => output.stdout.includes("tick\n".repeat(3)));

    await sandbox.signal(main.pid, "SIGKILL");
    await main.exited;
    expect(pids()).toEqual([]);
    await waitFor("the removal", async () => (await engine.containers()).length === 0);
  });

  test("kills the container if its guard is killed", async () => {
    const { start } = await backend.observe();
    const { script, pids } = ignoringSigterm();
    const main = await start({}, script);
    const guard = readFileSync(`/proc/${main.pid}/task/${main.pid}/children`, "utf8");
    process.kill(Number.parseInt(guard, 10), "SIGKILL");
    expect(await main.exited).toEqual({ type: "exited", code: 255 });
    expect(pids()).toEqual([]);
  });

  test("kills a container whose start the engine has not confirmed", async () => {
    const socket = join(await temporaryDirectory(), "relay.sock");
    const unanswered: Socket[] = [];
    const relay = createServer((client) =>
      client.once("data", (head) => {
        // Otherwise the removal of leftovers would do the guard's work.
        if (`${head}`.startsWith("DELETE")) return void client.destroy();
        const upstream = connect(backend.engine.socket).on("error", () => {});
        upstream.write(head);
        client.on("error", () => {}).pipe(upstream);
        if (!/^POST \S+\/start /.test(`${head}`)) upstream.pipe(client);
        else unanswered.push(client);
      }),
    ).listen(socket);
    onTestFinished(() => void relay.close());
    const { sandbox, specOf } = await backend.observe({ dockerEngine: { socket, owner: OWNER } });
    const { script, pids } = ignoringSigterm();
    await sandbox.exec(specOf(script));
    await until(() => pids().length > 0);
    await sandbox.signalAll("SIGKILL");
    await until(() => pids().length === 0);
    for (const client of unanswered) client.destroy();
  });

  test("refuses features that the engine lacks, and finds images only by digest", async () => {
    const { text } = await backend.observe();
    await expect(text("true", { userNamespace: "private" })).rejects.toThrow(/user namespace/);
    const images = await openDockerEngine(backend.options.dockerEngine!);
    const { image } = backend;
    expect(await images.find(image)).toBe(image.id);
    expect(await images.find({ ...image, id: `sha256:${"0".repeat(64)}` })).toBeUndefined();
    expect(await images.images()).toEqual([image.digest]);
    await images.removeImage(image.digest);
    expect(await images.find(image)).toBeUndefined();
  });
}
