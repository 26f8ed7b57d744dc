import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, rmdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type TestHost, waitFor } from "@flotilla/test-support";

/** The shell stays as process 1, and reaps orphans while it waits for `cat`. */
const INIT = `set -e
mount -t tmpfs -o mode=755 run /run
for name in cache log; do mkdir -p "$0/$name" && mount --bind "$0/$name" "/var/$name"; done
cat /proc/sys/kernel/random/uuid > /run/boot_id
mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
# A container with a user namespace can mount /proc only if one is fully visible.
mkdir /run/proc && mount -t proc proc /run/proc
echo
cat
exit`;

/** The first child of a process, such as the command that `nsenter --pid` forked. */
export function childOf(pid: number): number | undefined {
  try {
    return (
      Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"), 10) || undefined
    );
  } catch {
    return undefined;
  }
}

/** One boot of a host: its own processes, mounts, /run and boot ID. All of them end with it. */
export class Boot {
  /** Prefix this to a command to run it in the boot. The command is a child of the spawned process. */
  readonly enter: readonly string[];
  /** The path of the boot's /proc on the host. */
  readonly proc: string;
  readonly #holder: ChildProcess;

  private constructor(holder: ChildProcess) {
    this.#holder = holder;
    const init = String(childOf(holder.pid!));
    this.enter = ["nsenter", "--target", init, "--net", "--uts", "--mount", "--pid"];
    this.proc = `/proc/${init}/root/proc`;
  }

  /** `varDirectory` holds the host's /var/cache and /var/log, which outlast a boot. */
  static async start(host: TestHost, varDirectory: string): Promise<Boot> {
    const [command = "", ...args] = host.enter;
    const unshare = ["unshare", "--pid", "--fork", "--mount-proc", "sh", "-c", INIT, varDirectory];
    const holder = spawn(command, [...args, ...unshare], { stdio: ["pipe", "pipe", "inherit"] });
    const [first] = await Promise.race([once(holder.stdout, "data"), once(holder, "exit")]);
    if (!Buffer.isBuffer(first)) throw new Error(`cannot boot ${host.name}`);
    return new Boot(holder);
  }

  /** The kernel kills every process of the boot when its process 1 exits. */
  async end(): Promise<void> {
    if (this.#holder.exitCode !== null || this.#holder.signalCode !== null) return;
    const leftovers = this.#privateTmpDirectories();
    this.#holder.stdin!.end();
    await once(this.#holder, "exit");
    for (const path of leftovers) rmSync(path, { recursive: true, force: true });
  }

  /** The directories of its units with `PrivateTmp=`. All boots share the real /tmp and /var/tmp. */
  #privateTmpDirectories(): string[] {
    const script = 'grep -sho "flotilla-private-[^/ ]*" "$0"/[0-9]*/mountinfo';
    const { stdout } = spawnSync("sh", ["-c", script, this.proc], { encoding: "utf8" });
    const names = new Set(stdout.split("\n").filter(Boolean));
    return [...names].flatMap((name) => [join("/tmp", name), join("/var/tmp", name)]);
  }
}

/** Control groups are not namespaced, so those of a machine outlive its processes. */
export async function removeCgroups(machineId: string): Promise<void> {
  const groups = `.*/flotilla/${machineId}\\(-build\\)?`;
  const args = ["/sys/fs/cgroup", "-type", "d", "-regex", groups, "-prune"];
  // `find` fails if another group vanishes meanwhile, but its output is still valid.
  const found = await new Promise<string>((resolve) => {
    execFile("find", args, (_, stdout) => resolve(stdout));
  });
  const remove = (path: string): void => {
    for (const entry of readdirSync(path, { withFileTypes: true })) {
      if (entry.isDirectory()) remove(join(path, entry.name));
    }
    rmdirSync(path);
  };
  for (const path of found.split("\n").filter(Boolean)) {
    await waitFor(`${path} to be removable`, () => {
      if (existsSync(path)) remove(path);
      return true;
    });
  }
}
