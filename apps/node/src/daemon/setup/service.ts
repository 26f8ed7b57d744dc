import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { messageOf } from "@flotilla/internal";
import { allocatorAssignments } from "@flotilla/internal/allocator";
import { OPTIONS } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import { findProgram } from "../../find-program.js";
import { readIfPresent, writeDurably } from "../../pki/files.js";
import { pathOf as setupPath } from "./saved-setup.js";

const MARKER = "# Written by flotillad init or join. Change it with: systemctl edit";
/** Longer than TimeoutStopSec=. */
const SYSTEMCTL_MS = 180_000;

/**
 * Returns the text of the service unit that runs `command`, as long as `setupFile` exists. It gets `path`
 * as its PATH, and `variables`, which are `NAME=VALUE`.
 */
export function serviceUnit(
  command: readonly string[],
  path: string,
  setupFile: string,
  variables: readonly string[] = [],
): string {
  // A condition's path cannot be quoted, so a path with a line break gets no condition.
  const condition = /[\r\n]/.test(setupFile)
    ? ""
    : `# With an emptied data directory, flotillad would start a new cluster of one.
ConditionPathExists=${setupFile.replaceAll("%", "%%")}
`;
  return `${MARKER}
[Unit]
Description=Flotilla
Wants=network-online.target
# At shutdown, the units stop before the network, file systems and Docker that they may use.
After=network-online.target remote-fs.target docker.service
StartLimitIntervalSec=0
${condition}
[Service]
# A start or restart is complete once the API answers. The daemon is a child of its launcher.
Type=notify
NotifyAccess=all
TimeoutStartSec=infinity
ExecStart=${command.map((word, i) => quote(i === 0 ? word : word.replaceAll("$", "$$$$"))).join(" ")}
ExecReload=/bin/kill -HUP $MAINPID
Environment=${[`PATH=${path}`, ...variables].map(quote).join(" ")}
Restart=always
RestartSec=1
# The machine was removed from the cluster.
RestartPreventExitStatus=78
# A stop or a shutdown sends SIGTERM, which drains the machine. A restart sends SIGUSR2: the units
# keep running, and the next daemon adopts them.
KillMode=process
RestartKillSignal=SIGUSR2
# If the kernel kills a child, such as restic, for its memory, the machine must not drain.
OOMPolicy=continue
# flotillad ends a drain after 150 s.
TimeoutStopSec=160
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`;
}

/** Returns the data directories of the machines that have a service below `root`. */
export function serviceDirectories(root: string): string[] {
  const units = join(root, "etc/systemd/system");
  return (existsSync(units) ? readdirSync(units) : [])
    .filter((name) => /^flotillad.*\.service$/.test(name))
    .flatMap((name) => {
      const text = readIfPresent(join(units, name)) ?? "";
      const [, setupFile] = /^ConditionPathExists=(.*\/setup\.json)$/m.exec(text) ?? [];
      return setupFile === undefined ? [] : dirname(setupFile.replaceAll("%%", "%"));
    });
}

/** Quotes a word as systemd.syntax(7) describes, and escapes specifiers. */
function quote(word: string): string {
  const escaped = word.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n").replaceAll("\r", "\\r");
  return `"${escaped.replaceAll("%", "%%")}"`;
}

/** The systemd service that runs the daemon of one data directory. */
export class Service {
  readonly name: string;
  readonly #file: string;
  readonly #systemctl: string;
  readonly #dataDirectory: string;
  readonly #path: string;

  private constructor(root: string, systemctl: string, machine: Machine) {
    const isDefault = machine.dataDirectory === OPTIONS["data-dir"].default;
    this.name = isDefault ? "flotillad.service" : `flotillad-${machine.id.slice(0, 8)}.service`;
    this.#file = join(root, "etc/systemd/system", this.name);
    this.#systemctl = systemctl;
    this.#dataDirectory = machine.dataDirectory;
    this.#path = machine.path;
  }

  /** Returns undefined if the host was not booted with systemd; see sd_booted(3). */
  static find(root: string, machine: Machine): Service | undefined {
    const systemctl = findProgram("systemctl", machine.path);
    if (systemctl === undefined || !existsSync(join(root, "run/systemd/system"))) return undefined;
    return new Service(root, systemctl, machine);
  }

  /** Whether `flotillad init` or `join` has written the service's file. */
  get isInstalled(): boolean {
    return readIfPresent(this.#file)?.startsWith(MARKER) === true;
  }

  /** Installs, enables and starts the service. A running one is not restarted. */
  async start(launcher?: readonly string[]): Promise<void> {
    const old = readIfPresent(this.#file);
    if (old !== undefined && !old.startsWith(MARKER)) {
      throw new NodeError("failed", `${this.#file} exists and was not written by flotillad`, {
        hint: `remove it and repeat this command, or make it run: flotillad --data-dir ${this.#dataDirectory}`,
      });
    }
    const program = launcher ?? [process.execPath, realpathSync(process.argv[1] ?? "")];
    // With a launcher, each release sets its own, and would take these for the operator's.
    const variables = launcher === undefined ? allocatorAssignments() : [];
    try {
      mkdirSync(dirname(this.#file), { recursive: true });
      writeDurably(
        this.#file,
        serviceUnit(
          [...program, "--data-dir", this.#dataDirectory],
          this.#path,
          setupPath(this.#dataDirectory),
          variables,
        ),
        0o644,
      );
    } catch (cause) {
      throw new NodeError("failed", `cannot install ${this.name}: ${messageOf(cause)}`, {
        hint: "repeat this command as root, or with --foreground",
        cause,
      });
    }
    await this.#run("daemon-reload");
    await this.#run("enable", "--now", "--no-block", this.name);
  }

  /** Stops the service, which drains the machine, and deletes its file. */
  async remove(): Promise<void> {
    await this.#run("disable", "--now", this.name);
    rmSync(this.#file);
    await this.#run("daemon-reload");
  }

  /** Whether systemd has given the service up. */
  hasFailed(): Promise<boolean> {
    return this.#run("show", "--property=ActiveState", this.name).then(
      (output) => output.trim() === "ActiveState=failed",
      () => false,
    );
  }

  async #run(...args: string[]): Promise<string> {
    try {
      return (await promisify(execFile)(this.#systemctl, args, { timeout: SYSTEMCTL_MS })).stdout;
    } catch (cause) {
      const reason = (cause as { stderr?: string }).stderr?.trim() || messageOf(cause);
      throw new NodeError("failed", `systemctl ${args.join(" ")} failed: ${reason}`, {
        hint: "fix the cause and repeat this command",
        cause,
      });
    }
  }
}

/** The machine that a service runs. */
export interface Machine {
  readonly id: string;
  readonly dataDirectory: string;
  /** The PATH on which the prerequisites were found. */
  readonly path: string;
}
