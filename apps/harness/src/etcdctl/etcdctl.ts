import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { waitFor } from "@flotilla/test-support";

export const ETCDCTL = "/usr/bin/etcdctl";

/** The longest case, `check perf`, takes a minute; everything else is bounded by etcdctl's own time-outs. */
const TIMEOUT_MS = 120_000;

/** etcdctl's output and exit code. As in a shell, a signal gives 128 plus its number. */
export interface EtcdctlResult {
  readonly code: number;
  readonly stdout: Buffer;
  readonly stderr: string;
}

/** A running etcdctl process (Debian's package etcd-client). */
export class RunningEtcdctl {
  readonly ended: Promise<EtcdctlResult>;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #stdout: Buffer[] = [];
  readonly #stderr: Buffer[] = [];
  #over = false;

  constructor(args: readonly string[], env: Readonly<Record<string, string>> = {}) {
    this.#child = spawn(ETCDCTL, args, {
      env: { PATH: "/usr/bin:/bin", ...env, ETCDCTL_API: "3" },
      timeout: TIMEOUT_MS,
      killSignal: "SIGKILL",
    });
    this.#child.stdout.on("data", (chunk: Buffer) => this.#stdout.push(chunk));
    this.#child.stderr.on("data", (chunk: Buffer) => this.#stderr.push(chunk));
    // etcdctl may exit before it has read all input.
    this.#child.stdin.on("error", () => undefined);
    this.ended = new Promise((resolve, reject) => {
      this.#child.once("error", reject);
      this.#child.once("close", (code, signal) => {
        this.#over = true;
        const stdout = Buffer.concat(this.#stdout);
        const stderr = Buffer.concat(this.#stderr).toString();
        resolve({ code: code ?? (signal === "SIGKILL" ? 137 : 130), stdout, stderr });
      });
    });
  }

  /** Both streams so far. */
  get output(): string {
    return Buffer.concat([...this.#stdout, ...this.#stderr]).toString();
  }

  write(text: string): void {
    this.#child.stdin.write(text);
  }

  closeInput(): void {
    this.#child.stdin.end();
  }

  /** Waits until the output matches or the process has exited. */
  async prints(pattern: RegExp): Promise<void> {
    await waitFor(`${pattern} of etcdctl, which said: ${this.output}`, () => {
      return pattern.test(this.output) || this.#over;
    });
  }

  /** Sends SIGINT, to stop a command that runs indefinitely. */
  async interrupt(): Promise<EtcdctlResult> {
    this.#child.kill("SIGINT");
    return await this.ended;
  }
}
