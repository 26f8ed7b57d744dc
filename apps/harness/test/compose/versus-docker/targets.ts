import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { TestDocker } from "@flotilla/test-support";
import { expect } from "vitest";
import { FLOTILLA } from "../../../src/index.js";
import { startNetworkCluster } from "../../network/cluster.js";
import { run } from "../../run.js";

/** The values that a script's `see` commands printed, by label. */
export type Observations = Record<string, string>;

/** Reports each command that fails outside of `see`, and removes the project at the end. */
const PRELUDE = `set -E
trap 'echo "@ failed in line $LINENO => \${BASH_COMMAND%%[[:cntrl:]]*}"' ERR
trap 'docker compose --profile "*" down -v >&2' EXIT
. "$0"`;

/** A place to run scripts, in which the command `docker` is Docker's or Flotilla's. */
export class Target implements AsyncDisposable {
  readonly #root = mkdtempSync(join(tmpdir(), "flotilla-versus-"));
  /** Has the commands of the scripts, and is the build context of their image. */
  readonly #bin = join(this.#root, "bin");
  readonly #enter: readonly string[];
  readonly #backend: AsyncDisposable;

  private constructor(backend: AsyncDisposable, enter: readonly string[], docker: string) {
    this.#backend = backend;
    this.#enter = enter;
    cpSync(join(import.meta.dirname, "image"), this.#bin, { recursive: true });
    cpSync("/bin/busybox", join(this.#bin, "busybox"));
    writeFileSync(join(this.#bin, "docker"), docker, { mode: 0o755 });
  }

  static async docker(): Promise<Target> {
    const docker = await TestDocker.start();
    return new Target(docker, docker.host.enter, docker.script);
  }

  /** Scripts run on the only machine of a cluster, or on another computer that controls three. */
  static async flotilla(place: "machine" | "client"): Promise<Target> {
    const cluster = await startNetworkCluster({
      machines: place === "machine" ? 1 : 3,
      // The machines share this host's files, except for those that they unpack.
      prepare: (machine) => machine.exec("mount", "-t", "tmpfs", "cache", "/var/cache"),
    });
    const [first] = cluster.machines;
    const [enter, variable] =
      place === "machine"
        ? [first.enter, `FLOTILLA_ENDPOINT=unix://${first.data}/api.sock`]
        : [cluster.client.enter, `XDG_CONFIG_HOME=${first.env["XDG_CONFIG_HOME"]}`];
    const script = `#!/bin/sh\n${variable} exec ${process.execPath} ${FLOTILLA} "$@"\n`;
    return new Target(cluster, enter, script);
  }

  /** Builds localhost/base. */
  async buildImage(): Promise<void> {
    const { code, stderr } = await this.#run(this.#bin, "docker image build -t localhost/base .");
    expect(code, stderr).toBe(0);
  }

  /** Runs a file of scripts/ in a new project directory. `log` has the commands' messages. */
  async observe(name: string): Promise<{ seen: Observations; log: string }> {
    const directory = join(this.#root, name);
    mkdirSync(directory);
    const script = join(import.meta.dirname, "scripts", `${name}.sh`);
    const { code, stdout, stderr } = await this.#run(directory, PRELUDE, script);
    const lines = [...stdout.matchAll(/^@ (.*?) => (.*)$/gm)];
    const seen: Observations = {};
    for (const [, label, value] of lines) seen[label in seen ? `${label} (again)` : label] = value;
    return { seen: { ...seen, "exit code": `${code}` }, log: stderr };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#backend[Symbol.asyncDispose]();
    rmSync(this.#root, { recursive: true, force: true });
  }

  #run(directory: string, ...script: string[]) {
    const [command, ...enter] = this.#enter;
    const variables = [`PATH=${this.#bin}:/usr/sbin:/usr/bin:/sbin:/bin`, `HOME=${this.#root}`];
    const shell = ["env", "-i", "-C", directory, ...variables, "bash", "-c", ...script];
    return run(command, [...enter, ...shell], { timeoutMs: 900_000 });
  }
}
