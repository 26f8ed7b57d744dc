import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { TestHost } from "@flotilla/test-support";
import { stagePackage } from "../../../../scripts/package/stage.mjs";
import { PATIENCE, RealProcess } from "../../src/index.js";
import { type RunResult, run } from "../run.js";

export const NODE_MIRROR = "--node-mirror=http://127.0.0.1:8000";

/** A client with the npm package. Its PATH has only `ssh`, and it serves a mirror of this Node. */
export class Laptop implements AsyncDisposable {
  readonly home: string;
  readonly publicKey: string;
  readonly #enter: readonly string[];
  readonly #mirror: RealProcess;

  timeoutMs = 400_000 * PATIENCE;

  /** `nodes` has the binaries of the mirror, by CPU. */
  constructor(
    home: string,
    { enter }: Pick<TestHost, "enter">,
    nodes: Record<string, string> = { [process.arch]: process.execPath },
  ) {
    this.home = home;
    this.#enter = enter;
    stagePackage(join(home, "package"));
    for (const name of ["right", "wrong"]) {
      execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(home, name)]);
    }
    this.publicKey = readFileSync(join(home, "right.pub"), "utf8");
    this.useKey("right");
    for (const folder of ["bin", "tmp"]) mkdirSync(join(home, folder));
    const ssh = `#!/bin/sh\necho $$ >${home}/ssh.pid\nexec /usr/bin/ssh -F ${home}/ssh_config "$@"\n`;
    writeFileSync(join(home, "bin/ssh"), ssh, { mode: 0o755 });
    execFileSync(enter[0], [...enter.slice(1), "ip", "route", "flush", "default"]);
    const httpd = ["busybox", "httpd", "-f", "-p", "127.0.0.1:8000", "-h", mirrorNode(home, nodes)];
    const args = [...enter.slice(1), ...httpd];
    this.#mirror = new RealProcess({ command: enter[0], args, log: join(home, "mirror.log") });
  }

  useKey(name: "right" | "wrong", more = ""): void {
    const { home } = this;
    const config = `IdentityFile ${home}/${name}\nUserKnownHostsFile ${home}/known_hosts\nLogLevel ERROR\n`;
    writeFileSync(join(home, "ssh_config"), config + more);
  }

  /** Makes the package another build of the same version. */
  rebuild(): void {
    appendFileSync(join(this.home, "package/bin/flotillad"), "// Another build.\n");
  }

  /** Ends the shared SSH connections. */
  disconnect(): void {
    const temporary = join(this.home, "tmp");
    for (const entry of readdirSync(temporary, { recursive: true, withFileTypes: true })) {
      if (!entry.isSocket() || entry.name === "api.sock") continue;
      spawnSync("/usr/bin/ssh", ["-S", join(entry.parentPath, entry.name), "-O", "exit", "server"]);
    }
  }

  /** Kills the latest `ssh`, but not the connection that it shares. */
  killSsh(): void {
    process.kill(Number(readFileSync(join(this.home, "ssh.pid"), "utf8")), "SIGKILL");
  }

  flotilla(...args: string[]): Promise<RunResult> {
    const { home } = this;
    const flotilla = [process.execPath, join(home, "package/bin/flotilla"), ...args];
    const environment = [`PATH=${home}/bin`, `HOME=${home}`, `TMPDIR=${home}/tmp`];
    return this.exec("env", "-i", ...environment, ...flotilla);
  }

  exec(...command: string[]): Promise<RunResult> {
    return run(this.#enter[0], [...this.#enter.slice(1), ...command], {
      timeoutMs: this.timeoutMs,
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.disconnect();
    await this.#mirror.stop();
  }
}

/** Lays Node's binaries out as nodejs.org does, and returns the directory. */
function mirrorNode(home: string, nodes: Record<string, string>): string {
  const mirror = join(home, "mirror");
  for (const [cpu, binary] of Object.entries(nodes)) {
    const name = `node-v26.0.0-linux-${cpu}`;
    for (const folder of [`${name}/bin`, "v26.0.0", "latest-v26.x"]) {
      mkdirSync(join(mirror, folder), { recursive: true });
    }
    copyFileSync(binary, join(mirror, name, "bin/node"));
    writeFileSync(join(mirror, name, "LICENSE"), "MIT\n");
    const file = join(mirror, "v26.0.0", `${name}.tar.gz`);
    execFileSync("tar", ["-I", "gzip -1", "-cf", file, "-C", mirror, name]);
    const sha256 = createHash("sha256").update(readFileSync(file)).digest("hex");
    appendFileSync(join(mirror, "latest-v26.x/SHASUMS256.txt"), `${sha256}  ${name}.tar.gz\n`);
  }
  return mirror;
}
