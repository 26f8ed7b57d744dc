import { execFile, spawn, spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { canMount } from "@flotilla/test-support/abilities";

const run = promisify(execFile);
/** Relative to this package's folder, where tests and benchmarks run. */
const TOOL = resolve("../../scripts/systemd-pid1");

const DROP_INS = "/run/systemd/journald.conf.d";
const UNLIMITED = "[Journal]\nRateLimitIntervalSec=0\nRateLimitBurst=0";
const JOURNAL = [
  "systemd-journald.socket",
  "systemd-journald-dev-log.socket",
  "systemd-journald.service",
];
const WARM_UP = "warm-up.service";

/** Why systemd cannot be run here as an oracle; undefined when it can. */
export const NO_SYSTEMD: string | undefined = whyNot();

function whyNot(): string | undefined {
  if (!canMount) return "needs the right to mount";
  const installed = existsSync("/usr/bin/busctl") && existsSync("/usr/bin/dbus-daemon");
  if (!installed) return "needs the Debian packages systemd and dbus";
  const { status } = spawnSync("unshare", [
    "--mount",
    "--net",
    "--pid",
    "--cgroup",
    "--fork",
    "true",
  ]);
  return status === 0 ? undefined : "needs permission to create namespaces";
}

/** The machine's systemd as PID 1 of namespaces of its own. */
export class RealSystemd {
  readonly #directory: string;
  readonly #pid: string;

  private constructor(directory: string, pid: string) {
    this.#directory = directory;
    this.#pid = pid;
  }

  /** systemd knows that it is in a container; `hides` that, and it does what it would do on a machine. */
  static async boot(
    directory: string,
    { hides = false }: { readonly hides?: boolean } = {},
  ): Promise<RealSystemd> {
    const folder = join(directory, "units");
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, WARM_UP), "[Service]\nType=oneshot\nExecStart=/bin/true\n");
    const program = hides ? await hidingTool(directory) : TOOL;
    // All that it makes is for others than root, too.
    const script = 'umask 022; exec "$0" "$@"';
    const tool = spawn("sh", ["-c", script, program, "start", directory, folder], {
      stdio: "ignore",
    });
    const code = await new Promise((done) => tool.once("exit", done));
    if (code !== 0) throw new Error("systemd did not come up");
    const outer = (await readFile(join(directory, "pid"), "utf8")).trim();
    const children = await readFile(`/proc/${outer}/task/${outer}/children`, "utf8");
    const systemd = new RealSystemd(directory, children.trim());
    // Its journal drops what is more than some thousand lines in half a minute, unless it is told not to.
    await systemd.inside(
      "sh",
      "-c",
      `mkdir -p ${DROP_INS}; echo "${UNLIMITED}" >${DROP_INS}/all.conf`,
    );
    await systemd.#lengthenQueues();
    await systemd.inside("systemctl", "stop", ...JOURNAL);
    await systemd.inside("systemctl", "start", ...JOURNAL);
    await systemd.inside("systemctl", "log-target", "journal");
    await systemd.inside("systemctl", "log-level", "debug");
    // The first lines after the change get lost: wait until some do not.
    for (let tries = 0; tries < 50; tries += 1) {
      await systemd.inside("systemctl", "start", WARM_UP);
      const isLogged = (await systemd.log()).some((line) => line.startsWith(`${WARM_UP}: Changed`));
      if (isLogged) return systemd;
    }
    throw new Error("systemd does not log");
  }

  /**
   * The kernel lets ten messages wait at a socket, and systemd drops what it has to log beyond those: on a busy machine
   * the journal has gaps. It raises the number itself where it may, which is not here. Sockets made from now on have it.
   */
  async #lengthenQueues(): Promise<void> {
    const command = "echo 4096 >/proc/sys/net/unix/max_dgram_qlen";
    await run("nsenter", ["-t", this.#pid, "-n", "sh", "-c", command]);
  }

  /** Runs a command in systemd's namespaces; gives what it prints, whatever its exit code. */
  async inside(...command: readonly string[]): Promise<string> {
    const entered = ["-t", this.#pid, "-a", ...command];
    const result = await run("nsenter", entered, { maxBuffer: 64 * 1024 * 1024 }).catch(
      (error: { stdout: string }) => error,
    );
    return result.stdout;
  }

  /** The lines that systemd itself has logged. */
  async log(): Promise<string[]> {
    await this.inside("journalctl", "--sync");
    return (await this.inside("journalctl", "-o", "cat", "_PID=1")).split("\n");
  }

  /** The end of its journal and of its console. Both can be read after it has crashed. */
  async lastWords(): Promise<string> {
    const journal = ["-D", join(this.#directory, "run/log/journal"), "-o", "cat", "-n", "25"];
    const { stdout } = await run("journalctl", journal).catch((error) => error);
    const console = await readFile(join(this.#directory, "log"), "utf8");
    return `${stdout}${console.split("\n").slice(-10).join("\n")}`;
  }

  async stop(): Promise<void> {
    await run(TOOL, ["stop", this.#directory]);
  }
}

/** PID 1 takes an empty `$container` for its word that it is in none. */
async function hidingTool(directory: string): Promise<string> {
  const text = await readFile(TOOL, "utf8");
  const path = join(directory, "tool");
  await writeFile(path, text.replace("container=unshare", "container="), { mode: 0o755 });
  return path;
}
