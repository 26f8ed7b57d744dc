// Counts the connections that a real sshd receives.
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { shareConnection } from "@flotilla/client/internal/context";
import { throughTunnel } from "@flotilla/client/ssh";
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from "vitest";
import { FLOTILLA, waitFor } from "../../src/index.js";
import { canSsh, SshServer } from "../fleet/ssh-server.js";
import { run } from "../run.js";

describe.runIf(canSsh)("shared SSH connections", { timeout: 180_000 }, () => {
  const api = createServer((_, response) => response.end("[]"));
  // The path must be short enough for the sockets.
  const root = fs.mkdtempSync("/tmp/flotilla-share-");
  let sshd: SshServer;
  let endpoint: string;
  let temporary: string;
  let before: number;

  const connections = () => sshd.connections - before;
  const directory = () => join(temporary, `flotilla-ssh-${process.getuid()}`);
  const configure = (more = "") =>
    fs.writeFileSync(
      join(root, "config"),
      `${more}\nHost *\nHostName 127.0.0.1\nPort ${sshd.port}\nUserKnownHostsFile ${root}/known\n`,
    );
  const flotilla = (...args: string[]) => run(process.execPath, [FLOTILLA, ...args]);
  const list = async (...args: string[]) =>
    expect(
      await flotilla(
        "--tunnel=web",
        `--endpoint=${endpoint}`,
        ...args,
        "machine",
        "ls",
        "-o",
        "json",
      ),
    ).toMatchObject({ code: 0, stdout: "[]\n", stderr: "" });
  const masters = () =>
    execFileSync("ps", ["-eww", "-o", "pid,args"], { encoding: "utf8" })
      .split("\n")
      .filter((line) => line.includes(`${root}/`) && /ControlMaster=yes|-fNM|\[mux\]/.test(line))
      .map((line) => Number.parseInt(line, 10));

  beforeAll(async () => {
    sshd = await SshServer.start(join(root, "sshd"));
    await once(api.listen(0, "127.0.0.1"), "listening");
    endpoint = `http://127.0.0.1:${api.address().port}`;
    fs.writeFileSync(join(root, "ssh"), `#!/bin/sh\nexec /usr/bin/ssh -F ${root}/config "$@"\n`, {
      mode: 0o755,
    });
  });

  beforeEach(() => {
    temporary = fs.mkdtempSync(join(root, "t"));
    const environment = { TMPDIR: temporary, SSH_AUTH_SOCK: sshd.agent, XDG_CONFIG_HOME: root };
    for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
    vi.stubEnv("PATH", `${root}:${process.env["PATH"]}`);
    configure();
    before = sshd.connections;
  });

  afterEach(() => {
    for (const pid of masters()) spawnSync("kill", ["-KILL", String(pid)]);
    vi.unstubAllEnvs();
  });

  afterAll(async () => {
    api.close();
    await sshd?.stop();
    fs.rmSync(root, { recursive: true, force: true });
  });

  it("serve concurrent and later commands, and hold no pipe open", async () => {
    await Promise.all([list(), list(), list()]);
    await list();
    expect(connections()).toBe(1);
    // `run` has seen the ends of all pipes while the master lives.
    const [master] = masters();
    for (const fd of [0, 1, 2]) {
      expect(fs.readlinkSync(`/proc/${master}/fd/${fd}`)).not.toMatch(/^(pipe|socket):/);
    }
    expect(fs.statSync(directory()).mode & 0o777).toBe(0o700);
    // An accepted socket has its listener's path, and lasts until the server has closed the channel.
    await waitFor(
      "the tunnels to close",
      () => !fs.readFileSync("/proc/net/unix", "utf8").includes(`${temporary}/flotilla-tunnel`),
    );
  });

  it("serve the steps of the set-up too", async () => {
    // The inspection only reads. No archive exists, so no plan can follow it.
    const inspect = async () =>
      expect(
        (await flotilla("machine", "init", "web", "--dry-run", "--archive=none")).stderr,
      ).toMatch(/does not run systemd|none does not exist/);
    await inspect();
    await inspect();
    await list();
    expect(connections()).toBe(1);
  });

  it("leave the set-up to a master of the user's own", async () => {
    configure(`ControlPath ${root}/own\nStrictHostKeyChecking accept-new`);
    spawnSync("ssh", ["-fNM", "web"], { stdio: "ignore" });
    using connection = await shareConnection({}, "web", { prefersUsersMaster: true });
    expect([connection.path, connections()]).toEqual([`${root}/own`, 1]);
  });

  it("are replaced after a crash, also in a running client, and despite a dead process's lock", async () => {
    const client = createClient({ endpoints: [endpoint], ...throughTunnel({ tunnel: "web" }) });
    expect(await client.machines()).toEqual([]);
    const link = fs
      .readdirSync(directory(), { withFileTypes: true })
      .find((one) => one.isSymbolicLink());
    fs.symlinkSync(String(spawnSync("true").pid), join(directory(), `${link.name}.lock`));
    process.kill(masters()[0], "SIGKILL");
    await waitFor("a new tunnel", async () => (await client.machines()) && connections() === 2);
  });

  it("are replaced if the server no longer answers on them", async () => {
    using first = await shareConnection({}, "web");
    process.kill(masters()[0], "SIGSTOP");
    using second = await shareConnection({ timeoutSeconds: 5 }, "web");
    expect([second.path === first.path, connections()]).toEqual([false, 2]);
  });

  it("are not used for another host, user or check of host keys", async () => {
    (await shareConnection({}, "web"))[Symbol.dispose]();
    const refusal = (options) =>
      shareConnection(options, "web", { batch: true }).catch(({ details }) => details.join());
    expect(await refusal({ username: "no-such-user" })).toContain("Permission denied");
    fs.writeFileSync(
      join(root, "other"),
      `[127.0.0.1]:${sshd.port} ${fs.readFileSync(join(root, "sshd/user.pub"))}`,
    );
    expect(await refusal({ knownHostsFile: join(root, "other") })).toContain(
      "Host key verification failed",
    );
    configure("HostName 127.0.0.2");
    expect(await refusal({})).toContain("Connection refused");
  });

  it("report the error of a jump host", async () => {
    configure("Host gate\nHostName 127.0.0.2");
    await expect(shareConnection({ tunnel: "gate" }, "web")).rejects.toMatchObject({
      details: expect.arrayContaining([expect.stringMatching(/127\.0\.0\.2 .*Connection refused/)]),
    });
  });

  it("close when they are idle, but not while a process holds them", async () => {
    using held = await shareConnection({}, "web", { idleSeconds: 3 });
    (await shareConnection({}, "other", { idleSeconds: 4 }))[Symbol.dispose]();
    await waitFor("the idle master to exit", () => masters().length === 1);
    expect(fs.existsSync(held.path)).toBe(true);
    held[Symbol.dispose]();
    await waitFor("the released master to exit", () => masters().length === 0);
  });

  it("avoid a directory that others can enter", async () => {
    fs.mkdirSync(directory());
    fs.chmodSync(directory(), 0o777);
    await list();
    expect(fs.readdirSync(directory())).toEqual([]);
  });

  it.each(["x".repeat(100), "50% a:b"])("work with the temporary directory %s", async (name) => {
    fs.mkdirSync(join(temporary, name));
    vi.stubEnv("TMPDIR", join(temporary, name));
    using connection = await shareConnection({}, "web");
    onTestFinished(
      () => void spawnSync("/usr/bin/ssh", ["-S", connection.path, "-O", "exit", "web"]),
    );
    await list();
    expect(connections()).toBe(1);
  });

  it("are not attempted on Windows", async () => {
    const platform = vi.spyOn(process, "platform", "get").mockReturnValue("win32");
    const result = shareConnection({}, "web");
    platform.mockRestore();
    expect([await result, connections()]).toEqual([undefined, 0]);
  });
});
