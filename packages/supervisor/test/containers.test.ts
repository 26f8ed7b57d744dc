import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { copyFile, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkContainerSupport, createRuntime } from "@flotilla/container";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  createSupervisor,
  healthCommand,
  type ImageRunConfig,
  type PreparationHook,
  type Prepared,
} from "../src/index.js";
import { collect, endAfterTest, isAlive, temporaryDirectory } from "./support/harness.js";
import { CANNOT_SHARE } from "./support/real.js";

const BUSYBOX = "/bin/busybox";
const canRun = !CANNOT_SHARE && existsSync(BUSYBOX) && (await checkContainerSupport()).available;
if (!canRun) console.warn("skipped: needs root and Debian's packages crun and busybox-static");

const A = "web@1.service";
const PATIENT = { timeout: 30_000, interval: 10 };
const signal = new AbortController().signal;
let layers: string;

beforeAll(async () => {
  layers = await mkdtemp(join(tmpdir(), "flotilla-layers-"));
  if (!canRun) return;
  for (const path of ["base/bin", "base/etc", "top/etc"]) {
    await mkdir(join(layers, path), { recursive: true });
  }
  await copyFile(BUSYBOX, join(layers, "base/bin/busybox"));
  for (const applet of execFileSync(BUSYBOX, ["--list"], { encoding: "utf8" }).split("\n")) {
    if (/^(sh|cat|echo|id|sleep|test)$/.test(applet)) {
      await symlink("busybox", join(layers, "base/bin", applet));
    }
  }
  await writeFile(join(layers, "base/etc/passwd"), "root:x:0:0::/:\nweb:x:1234:1234::/:\n");
  await writeFile(join(layers, "base/etc/group"), "root:x:0:\nweb:x:1234:\nlogs:x:77:\n");
  await writeFile(join(layers, "base/etc/layer"), "base\n");
  await writeFile(join(layers, "top/etc/layer"), "top\n");
});
afterAll(() => rm(layers, { recursive: true, force: true }));

async function open(config: ImageRunConfig, more: Prepared = {}, given?: string) {
  const directory = given ?? (await temporaryDirectory());
  const lowerDirectories = [join(layers, "top"), join(layers, "base")];
  const hook: PreparationHook = {
    name: "images",
    async prepare() {
      const writableDirectory = await mkdtemp(join(directory, "run-"));
      return {
        ...more,
        image: { digest: "sha256:0", lowerDirectories, writableDirectory, config },
      };
    },
    adopt: () => Promise.reject(new Error("the store is not ready")),
  };
  const runtime = await createRuntime({ directory: join(directory, "runtime"), adoptMs: 60_000 });
  const state = join(directory, "state");
  const supervisor = await createSupervisor({ runtime, directory: state, hooks: [hook] });
  endAfterTest(supervisor);
  const journal = () => collect(supervisor.journal(A));
  const output = async () =>
    (await journal()).filter(({ source }) => source !== "supervisor").map(({ message }) => message);
  const start = async (lines: string) => {
    await supervisor.load(A, `[Container]\nImage=localhost/web\n${lines}\n`);
    return supervisor.start(A);
  };
  /** Runs the container to its end and returns what it printed. */
  const run = async (lines: string) => {
    const result = await start(`${lines}\n[Service]\nType=oneshot`);
    expect(result, (await journal()).map(({ message }) => message).join("\n")).toBe("done");
    return output();
  };
  return { supervisor, directory, journal, output, start, run };
}

describe.skipIf(!canRun)("a container unit", () => {
  it("runs the image's command with its user, directory and environment", async () => {
    const { run, journal } = await open({
      Entrypoint: ["sh", "-c"],
      Cmd: ['cat /etc/layer; id -un; pwd; echo "$$ $A $(hostname)"; ls /sys/class/net'],
      Env: ["A=from=image"],
      User: "web",
      WorkingDir: "/app",
    });
    expect(await run("")).toEqual(["top", "web", "/app", "1 from=image web-1", "lo"]);
    expect((await journal()).find(({ source }) => source === "stdout")?.identifier).toBe("web@1");
  });

  it.each([
    ["Exec=unit %i", "entry unit 1"],
    ["Entrypoint=echo", ""],
    ['Entrypoint=["echo", "own"]\nExec=unit', "own unit"],
    ['Entrypoint=""\nExec=echo bare', "bare"],
  ])("overrides the command with %j", async (lines, expected) => {
    const { run } = await open({ Entrypoint: ["echo", "entry"], Cmd: ["cmd"] });
    expect((await run(lines)).join()).toBe(expected);
  });

  it("layers variables: the image, files, Environment=, then hooks", async () => {
    const config = { Env: ["A=image", "B=image", "C=image", "D=image"] };
    const { run, directory } = await open(config, { environment: { D: "hook" } });
    await writeFile(join(directory, "env"), '\uFEFFB="file"\r\n# comment\r\nC=file\r\n');
    const lines = await run(`EnvironmentFile=${directory}/env
Environment=C=\${C}+unit D=unit PASSED
Exec=sh -c 'echo $A $B $C \${HOST} $PASSED [$HOST]; echo $D'
[Service]
Environment=HOST=host PASSED=passed
ExecStartPre=/bin/sh -c 'test -d ${directory} && echo "on the host [$$D]"'`);
    expect(lines).toEqual(["on the host []", 'image "file" file+unit host passed []', "hook"]);
  });

  it("applies mounts, identity and limits", async () => {
    const { run, directory } = await open({});
    await mkdir(join(directory, "data"));
    const lines = await run(`Volume=${directory}/data:/data
Volume=${directory}/data:/same:ro
ReadOnly=true
Tmpfs=/cache:size=1m
GroupAdd=logs
HostName=box-%i
AddHost=db:10.1.2.3
DNS=10.9.9.9
DropCapability=all
AddCapability=CAP_NET_RAW
Ulimit=nofile=123:456
Exec=sh -c 'echo kept > /data/file; for d in / /same /tmp /cache; do touch $d/x 2>&- && echo $d; done; \\
  hostname; id -G; ulimit -n; grep -h -e CapEff -e 10.1.2.3 -e 10.9.9.9 /proc/1/status /etc/hosts /etc/resolv.conf'`);
    expect(lines.map((line) => line.replace(/\s+/g, " "))).toEqual([
      ...["/tmp", "/cache", "box-1", "0 77", "123", "CapEff: 0000000000002000"],
      ...["10.1.2.3 db", "nameserver 10.9.9.9"],
    ]);
    expect(await readFile(join(directory, "data/file"), "utf8")).toBe("kept\n");
  });

  it("gives credentials and files to the container's user", async () => {
    const files = {
      directory: await temporaryDirectory(),
      credentials: { token: Buffer.from("credential\n") },
      mounts: [{ path: "/run/secrets/key", content: Buffer.from("file\n") }],
    };
    const { run } = await open({ User: "web" }, { files });
    const lines = await run("Exec=sh -c 'cat $CREDENTIALS_DIRECTORY/token /run/secrets/key'");
    expect(lines).toEqual(["credential", "file"]);
  });

  it("reports an exit code, a missing program and a missing command", async () => {
    const { supervisor, start, journal } = await open({});
    expect(await start("Exec=sh -c 'exit 7'\n[Service]\nType=oneshot")).toBe("failed");
    expect(await supervisor.status(A)).toMatchObject({ result: "exit-code", exitCode: 7 });
    expect(await start("Exec=nonesuch")).toBe("failed");
    expect(await start("")).toBe("failed");
    const text = (await journal()).map(({ message }) => message).join("\n");
    expect(text).toMatch(/running nonesuch.*the image has no command/s);
  });

  it("has no health check as a batch job", async () => {
    const { supervisor, run } = await open({ Healthcheck: { Test: ["CMD", "false"] } });
    await run("Exec=echo\n[Service]\nRemainAfterExit=yes");
    expect(await supervisor.status(A)).toMatchObject({ sub: "exited", imageDigest: "sha256:0" });
    expect(await supervisor.status(A)).not.toHaveProperty("healthCheck");
  });

  it("stops cleanly if its PID 1 does not handle the stop signal", async () => {
    const { supervisor, start } = await open({ Cmd: ["sleep", "600"] });
    expect(await start("")).toBe("done");
    expect(await supervisor.stop(A)).toBe("done");
    expect(await supervisor.status(A)).toMatchObject({ active: "inactive", result: "success" });
  });

  it("with Notify=healthy, has started when its check succeeds", async () => {
    const { supervisor, start, directory } = await open({ Cmd: ["sleep", "600"] });
    await mkdir(join(directory, "data"));
    const started = start(`Notify=healthy\nStopSignal=KILL\nVolume=${directory}/data:/data
HealthCmd=touch /data/probed; test -e /data/ready`);
    await expect.poll(() => existsSync(join(directory, "data/probed")), PATIENT).toBe(true);
    expect((await supervisor.status(A))?.sub).toBe("start");
    await writeFile(join(directory, "data/ready"), "");
    expect(await started).toBe("done");
  });

  it("keeps its stop signal and health check after adoption, without its hook", async () => {
    const config = {
      Cmd: ["sh", "-c", "trap 'echo quit; exit 0' QUIT; echo up; while :; do sleep 0.05; done"],
      Env: ["MARK=image"],
      StopSignal: "SIGQUIT",
      Healthcheck: { Test: ["CMD-SHELL", 'test "$MARK" = image'], Interval: 2e9 },
    };
    const before = await open(config);
    expect(await before.start("StopTimeout=60")).toBe("done");
    await expect.poll(before.output, PATIENT).toEqual(["up"]);
    const { mainPid } = (await before.supervisor.status(A))!;
    await before.supervisor.detach();

    const { supervisor, output } = await open({}, {}, before.directory);
    const status = await supervisor.status(A);
    expect(status).toMatchObject({ sub: "running", mainPid, healthCheck: { intervalMs: 2_000 } });
    const exit = await supervisor.exec(A, healthCommand(status!.healthCheck!), { signal });
    expect(exit).toEqual({ type: "exited", code: 0 });
    expect(await supervisor.stop(A)).toBe("done");
    expect(await output()).toContain("quit");
    expect(isAlive(mainPid)).toBe(false);
  });
});
