import { execFile, spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { canMount } from "@flotilla/test-support/abilities";
import { REPOSITORY } from "./executables.js";

const run = promisify(execFile);
const LIMITS = { timeout: 180_000, killSignal: "SIGKILL" } as const;
const TOOL = join(REPOSITORY, "scripts/systemd-pid1");

/** Why systemd cannot be booted here, or undefined if it can. */
export const NO_SYSTEMD: string | undefined = whyNot();

function whyNot(): string | undefined {
  if (!canMount) return "needs the right to mount";
  if (!existsSync("/usr/bin/busctl") || !existsSync("/usr/bin/dbus-daemon")) {
    return "needs the Debian packages systemd and dbus";
  }
  const { status } = spawnSync("unshare", ["-m", "-n", "-p", "-C", "-f", "true"]);
  return status === 0 ? undefined : "needs permission to create namespaces";
}

/** Returns the directories outside /usr that the repository's programs need. */
export function ownPaths(): string[] {
  // Some builds of Node load libnode from the lib folder of their prefix.
  const node = ["..", "../../lib"].map((path) => join(process.execPath, path));
  return [REPOSITORY, ...node].filter((path) => !path.startsWith("/usr/") && existsSync(path));
}

/** Options of {@link SystemdHost.boot}. */
export interface BootOptions {
  /** Allows it to run containers. */
  readonly containers?: boolean;
  /** A root file system to boot instead of this machine's /usr. */
  readonly image?: string;
  /** The directories of this machine that it sees. Default: {@link ownPaths}. */
  readonly binds?: readonly string[];
  /** Boots it on this host's network, with loop devices, and with the files of its previous boot. */
  readonly server?: TestHost;
}

/** The machine's systemd as PID 1 of private namespaces, with this repository mounted read-only. */
export class SystemdHost implements AsyncDisposable {
  /** The host's /run, as seen from outside. It outlives a shutdown. */
  readonly runDirectory: string;
  /** Runs a command in the host's network namespace only. That process outlives a shutdown. */
  readonly networkPrefix: readonly string[];
  readonly #directory: string;
  /** The ID of its PID 1, as seen from outside. */
  readonly pid: string;

  private constructor(directory: string, pid: string) {
    this.#directory = directory;
    this.pid = pid;
    this.runDirectory = join(directory, "run");
    this.networkPrefix = ["nsenter", "-t", pid, "-n"];
  }

  static async boot(directory: string, options: BootOptions = {}): Promise<SystemdHost> {
    const { containers, image = "", binds = ownPaths(), server } = options;
    const env = {
      ...process.env,
      BINDS: binds.join(":"),
      CONTAINERS: containers ? "1" : "",
      IMAGE: image,
      SERVER_ENTER: server?.enter.join(" ") ?? "",
    };
    const script = 'umask 022; exec "$0" start "$1" >/dev/null 2>&1';
    await run("sh", ["-c", script, TOOL, directory], { env, ...LIMITS }).catch((cause: unknown) => {
      const log = readFileSync(join(directory, "log"), "utf8");
      throw new Error(`cannot boot systemd:\n${log}`, { cause });
    });
    const outer = readFileSync(join(directory, "pid"), "utf8").trim();
    const pid = readFileSync(`/proc/${outer}/task/${outer}/children`, "utf8").trim();
    return new SystemdHost(directory, pid);
  }

  /** Runs a shell script on the host. It must succeed. */
  async sh(script: string, ...args: string[]): Promise<string> {
    const path = `PATH=${dirname(process.execPath)}:/usr/local/bin:/usr/sbin:/usr/bin`;
    const command = ["env", "-i", path, "HOME=/root", "sh", "-ec", script, "sh", ...args];
    const result = await run("nsenter", ["-t", this.pid, "-a", ...command], LIMITS);
    return result.stdout;
  }

  /** Stops all units in order, as a reboot does, and waits until PID 1 has exited. */
  async shutDown(): Promise<void> {
    const start = "systemctl start --no-block --job-mode=replace-irreversibly poweroff.target";
    // The shutdown may end this process before it has its answer.
    await run("nsenter", ["-t", this.pid, "-a", ...start.split(" ")], LIMITS).catch(() => {});
    await waitFor("the host to power off", () => !existsSync(`/proc/${this.pid}`), {
      timeoutMs: LIMITS.timeout,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await run(TOOL, ["stop", this.#directory], LIMITS);
  }
}
