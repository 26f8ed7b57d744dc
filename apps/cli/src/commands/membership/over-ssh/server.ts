import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { pipeline } from "node:stream/promises";
import { ClientError } from "@flotilla/client";
import {
  directHost,
  type SharedConnection,
  shareConnection,
  sshArguments,
  sshHost,
  throughGate,
} from "@flotilla/client/internal/context";
import type { SshOptions } from "@flotilla/client/ssh";
import { splitLines } from "@flotilla/internal/node";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import type { Login } from "../../../saved-contexts/ssh-logins.js";

/** A script's output starts after this line. A login shell may print anything before it. */
const STARTED = "flotilla-script-started";
const SSH_FAILED = 255;
const ERROR_LINES_MAX = 30;
/** The time to read the last messages of an ssh that has failed. */
const DRAIN_MS = 1_000;

/**
 * Returns the command that runs a script as root. The script is the first line of standard input, so no secret is in a process list or sudo's log, and
 * no login shell has to parse it. The rest of the input is the script's own. sudo would drop
 * SSH_CONNECTION, so that is the script's argument.
 */
export function rootCommand(sudo: string): string {
  return `sh -c 's="${sudo}"; [ "$(id -u)" = 0 ] && s=; exec $s sh -ec "$0" sh "$SSH_CONNECTION"' 'read -r s; eval "$(echo "$s" | base64 -d)"'`;
}

const PROLOGUE = `echo; echo ${STARTED}; umask 022; cd /
export HOME=~root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`;

/** Quotes a word for a POSIX shell. */
export function quote(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

const AGAIN = "then repeat the command";

function errorWith(details: readonly string[]): (message: string, hint: string) => CliError {
  const shown = details.filter((line) => !/^hint: /.test(line));
  return (message, hint) => new CliError(message, { details: shown, hint });
}

function stopReading({ stdout, stderr }: ChildProcessWithoutNullStreams): void {
  stdout.destroy();
  stderr.destroy();
}

/** A server on which scripts run as root, through the user's `ssh` and a shared connection. */
export class Server {
  /** `[USER@]HOST[:PORT]` */
  readonly label: string;
  /** `HOST[:PORT]` */
  readonly address: string;
  readonly username: string | undefined;
  readonly #options: SshOptions;
  readonly #note: (line: string) => void;
  /** It is held until this process exits, because a download between two steps may take minutes. */
  #connection: SharedConnection | undefined;

  constructor(label: string, options: SshOptions, note: (line: string) => void) {
    const [, user, address = ""] = /^(?:(\w[\w.@\\-]*)@)?([\w[:][\w.:%[\]-]*)$/.exec(label) ?? [];
    if (address === "") {
      throw new CliError(`"${printable(label)}" is not [USER@]HOST[:PORT]`, { exitCode: 2 });
    }
    this.label = label;
    this.address = address;
    this.username = user ?? options.username;
    this.#options = options;
    this.#note = note;
  }

  /** Returns the server of a saved login. The given options come first. */
  static ofLogin(login: Login, options: SshOptions, note: (line: string) => void): Server {
    const user = login.username === undefined ? "" : `${login.username}@`;
    return new Server(user + login.address, { ...login, ...options }, note);
  }

  /** The settings to save for later logins. */
  get login(): Login {
    const { address, username } = this;
    const { tunnel } = this.#options;
    return { address, ...(username && { username }), ...(tunnel && { tunnel }) };
  }

  /** The host name or address at which this computer reaches it. Undefined behind a jump host. */
  get directHost(): string | undefined {
    return directHost(this.#options, this.address);
  }

  /** Runs a script, passes its warnings on, and returns its output. `task` completes "cannot …". */
  async run(
    task: string,
    script: string,
    input: AsyncIterable<Uint8Array> | Iterable<Uint8Array> = [],
  ): Promise<string> {
    const child = await this.start(task);
    // If ssh is killed, the master keeps these pipes open for as long as the script runs.
    child.once("exit", (code) => {
      if (code === null || code === SSH_FAILED) setTimeout(stopReading, DRAIN_MS, child).unref();
    });
    let output = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => {
      output = (output + text).slice(-1_000_000);
    });
    const errors: string[] = [];
    splitLines(child.stderr).on("data", (line: string) => {
      if (line.startsWith("warning: ")) this.#note(`${this.label}: ${printable(line)}`);
      else if (line.trim() !== "" && errors.push(printable(line.trim())) > ERROR_LINES_MAX) {
        errors.shift();
      }
    });
    async function* send(): AsyncGenerator<Uint8Array | string> {
      yield `${Buffer.from(`${PROLOGUE}\n${script}\n`).toString("base64")}\n`;
      yield* input;
    }
    // If the input is cut short, the script or ssh fails and says why.
    pipeline(send, child.stdin).catch(() => undefined);
    const [code] = (await once(child, "close").catch((cause: Error) => {
      throw new CliError(`cannot run ssh: ${cause.message}`, { hint: "install OpenSSH's client" });
    })) as [number | null];
    const [, result] = output.split(`\n${STARTED}\n`);
    if (code === 0 && result !== undefined) return result;
    // A forced command, as in a cloud image's key for root, explains itself on standard output.
    const shown = result === undefined ? output.split("\n").filter((line) => line.trim()) : [];
    errors.push(...shown.slice(-5).map((line) => printable(line.trim())));
    throw this.#failure(task, code, result !== undefined, errors);
  }

  /** Starts the process that reads a script. */
  protected async start(task: string): Promise<ChildProcessWithoutNullStreams> {
    const connection = await this.#connect(task);
    this.#connection?.[Symbol.dispose]();
    this.#connection = connection;
    return spawn("ssh", this.#arguments(connection), { stdio: "pipe" });
  }

  get #settings(): SshOptions {
    const { username } = this;
    return { ...this.#options, ...(username !== undefined && { username }) };
  }

  /** Returns undefined if ssh cannot share connections. Each script then logs in. */
  async #connect(task: string): Promise<SharedConnection | undefined> {
    const sharing = { batch: !process.stdin.isTTY, prefersUsersMaster: true, gate: this.#options };
    try {
      return await shareConnection(this.#settings, this.address, sharing);
    } catch (error) {
      if (!ClientError.is(error)) throw error;
      const details = error.details.slice(-ERROR_LINES_MAX).map((line) => printable(line.trim()));
      throw this.#failure(task, SSH_FAILED, false, details);
    }
  }

  #arguments(connection: SharedConnection | undefined): string[] {
    const { address } = this;
    const socket = connection?.path.replaceAll("%", "%%");
    return [
      ...(socket === undefined ? [] : ["-o", "ControlMaster=no", "-S", socket]),
      ...sshArguments(this.#settings, address, "script"),
      ...throughGate(this.#options),
      // Without a terminal, nobody could answer a prompt.
      ...(process.stdin.isTTY ? [] : ["-o", "BatchMode=yes"]),
      "-T",
      "--",
      sshHost(address).host,
      rootCommand("sudo -n"),
    ];
  }

  #failure(task: string, code: number | null, hasStarted: boolean, details: string[]): CliError {
    const { label } = this;
    const error = errorWith(details);
    const text = details.join("\n");
    if (hasStarted && (code === SSH_FAILED || code === null)) {
      const message = `cannot ${task} on ${label}: the connection was lost`;
      return error(message, "repeat the command; it continues where it stopped");
    }
    if (hasStarted) {
      const hint = /^hint: (.*)/m.exec(text)?.[1] ?? `fix the cause, ${AGAIN}`;
      return error(`cannot ${task} on ${label}`, hint);
    }
    return this.startFailure(details, code);
  }

  /** Explains why a script did not start. */
  protected startFailure(details: string[], code: number | null): CliError {
    const { label } = this;
    const error = errorWith(details);
    const text = details.join("\n");
    const user = /log ?in as the user "?([\w.-]+)/.exec(text)?.[1];
    if (user !== undefined) {
      const hint = `repeat the command with ${user}@${this.address}`;
      return error(`cannot log in to ${label}: the server asks for another user`, hint);
    }
    if (code !== SSH_FAILED && /sudo/.test(text)) {
      const rule = `${this.username ?? "USER"} ALL=(ALL) NOPASSWD:ALL`;
      return error(
        `cannot become root on ${label}: that needs sudo without a password`,
        `log in as root, or add "${rule}" to /etc/sudoers.d/flotilla there, ${AGAIN}`,
      );
    }
    if (/Permission denied|Too many authentication failures/.test(text)) {
      return error(
        `cannot log in to ${label}: it accepts none of your SSH keys`,
        `check the user name, and add the key with ssh-add or in ~/.ssh/config, ${AGAIN}`,
      );
    }
    if (/No \S+ host key is known/.test(text)) {
      return error(
        `cannot connect to ${label}: its host key is unknown, and your SSH configuration requires a known one`,
        `verify the key and add it to your known_hosts file, ${AGAIN}`,
      );
    }
    if (/Host key verification failed/.test(text)) {
      return error(
        `cannot connect to ${label}: its host key was not accepted`,
        `if the server was reinstalled, remove the old key with ssh-keygen -R, ${AGAIN}`,
      );
    }
    return code === SSH_FAILED
      ? error(
          `cannot connect to ${label}`,
          `check the address, and that sshd runs and its port is open, ${AGAIN}`,
        )
      : error(`cannot run commands on ${label}`, `check that this user has a shell, ${AGAIN}`);
  }
}
