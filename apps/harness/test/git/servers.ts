// A forge of the test's own: real `git` behind OpenSSH's server and behind HTTPS.
import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import type { Client, GitFollow } from "@flotilla/client";
import { type TestHost, waitFor } from "@flotilla/test-support";
import { RealProcess } from "../../src/index.js";

const SSHD = "/usr/sbin/sshd";
const SSH_PORT = 2222;
const HTTPS_PORT = 8443;

export const canServeGit: boolean =
  existsSync(SSHD) &&
  ["git", "openssl"].every((program) => spawnSync(program, ["version"]).status === 0);

/** Files by path. An object is written as JSON, which is valid YAML. Null deletes a file or directory. */
export type Files = Record<string, string | object | null>;

/** Stands for a symbolic link in {@link Files}. */
export class Link {
  readonly target: string;

  constructor(target: string) {
    this.target = target;
  }
}

/** A repository of a {@link Forge}, and a clone from which the test pushes to `main`. */
export class Repository {
  readonly clone: string;
  readonly bare: string;
  readonly sshUrl: string;
  readonly httpsUrl: string;

  constructor(directory: string, ip: string, name: string) {
    this.bare = join(directory, `${name}.git`);
    this.clone = join(directory, "clones", name);
    this.sshUrl = `ssh://root@${ip}:${SSH_PORT}${this.bare}`;
    this.httpsUrl = `https://${ip}:${HTTPS_PORT}/${name}.git`;
    mkdirSync(this.clone, { recursive: true });
    this.git("init", "--bare", "--initial-branch=main", this.bare);
    this.git("init", "--initial-branch=main");
    this.git("remote", "add", "origin", this.bare);
  }

  /** Runs `git` in the clone, and returns its output. */
  git(...args: string[]): string {
    const user = ["-c", "user.name=Test", "-c", "user.email=test@example.com"];
    const env = { PATH: process.env["PATH"], GIT_CONFIG_NOSYSTEM: "1" };
    const options = { cwd: this.clone, env, encoding: "utf8", stdio: "pipe" } as const;
    return execFileSync("git", [...user, ...args], options).trim();
  }

  /** Commits these changes and pushes them, by force if necessary. Returns the commit's ID. */
  push(files: Files, subject = "Change files"): string {
    for (const [name, content] of Object.entries(files)) {
      const path = join(this.clone, name);
      rmSync(path, { recursive: true, force: true });
      if (content === null) continue;
      mkdirSync(dirname(path), { recursive: true });
      if (content instanceof Link) symlinkSync(content.target, path);
      else writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
    }
    this.git("add", "--all");
    this.git("commit", "--allow-empty", "--message", subject);
    this.git("push", "--force", "origin", "HEAD:refs/heads/main");
    return this.git("rev-parse", "HEAD");
  }

  /** Reverts the last commit, and returns the ID of the new one. */
  revert(): string {
    this.git("revert", "--no-commit", "HEAD");
    return this.push({}, "Revert the last commit");
  }
}

/** Serves repositories on a host of a test's network, such as `cluster.client`. */
export class Forge implements AsyncDisposable {
  /** The password for HTTPS. A repository whose name starts with `public` needs none. */
  readonly token = `token-${randomBytes(12).toString("hex")}`;
  readonly #directory: string;
  readonly #host: TestHost;
  #servers: RealProcess[] = [];

  private constructor(root: string, host: TestHost) {
    this.#directory = mkdtempSync(join(root, "forge-"));
    this.#host = host;
  }

  /** Starts both servers. Their files are in a new directory in `root`. */
  static async start(root: string, host: TestHost): Promise<Forge> {
    const forge = new Forge(root, host);
    const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
    const name = ["-subj", "/CN=forge", "-addext", `subjectAltName=IP:${host.ip}`];
    const files = ["-keyout", forge.#path("tls.key"), "-out", forge.caFile];
    execFileSync("openssl", ["req", "-x509", ...key, ...name, ...files], { stdio: "pipe" });
    writeFileSync(forge.#path("token"), forge.token);
    writeFileSync(forge.#path("authorized_keys"), "");
    await forge.changeHostKey();
    return forge;
  }

  /** The file with the certificate of the HTTPS server. */
  get caFile(): string {
    return this.#path("tls.pem");
  }

  /** That certificate, as PEM. */
  get ca(): string {
    return readFileSync(this.caFile, "utf8");
  }

  /** The fingerprint of the SSH server's present key. */
  get hostKey(): string {
    return execFileSync("ssh-keygen", ["-lf", this.#path("host")], { encoding: "utf8" }).split(
      " ",
    )[1];
  }

  /** Creates an empty repository. */
  repository(name: string): Repository {
    return new Repository(this.#directory, this.#host.ip, name);
  }

  /** Lets a deploy key read all repositories. */
  authorize(deployKey: string): void {
    appendFileSync(this.#path("authorized_keys"), `restrict ${deployKey}\n`);
  }

  /** Restarts the servers with a new SSH host key, as after a reinstallation. */
  async changeHostKey(): Promise<void> {
    await this.stop();
    for (const name of ["host", "host.pub"]) rmSync(this.#path(name), { force: true });
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", this.#path("host")]);
    await this.resume();
  }

  /** Starts the servers again after {@link stop}. */
  async resume(): Promise<void> {
    const settings = {
      ListenAddress: `${this.#host.ip}:${SSH_PORT}`,
      HostKey: this.#path("host"),
      AuthorizedKeysFile: this.#path("authorized_keys"),
      AcceptEnv: "GIT_PROTOCOL",
      // The user's start-up files may print, or take long.
      SetEnv: `HOME=${this.#directory}`,
      PidFile: "none",
      PermitRootLogin: "prohibit-password",
      StrictModes: "no",
      UsePAM: "no",
    };
    const lines = Object.entries(settings).map(([name, value]) => `${name} ${value}\n`);
    writeFileSync(this.#path("sshd_config"), lines.join(""));
    // sshd refuses to run without it; the package's service makes it.
    mkdirSync("/run/sshd", { recursive: true, mode: 0o755 });
    const backend = join(import.meta.dirname, "https-backend.mjs");
    await Promise.all([
      this.#serve("ssh", SSHD, "-D", "-e", "-f", this.#path("sshd_config")),
      this.#serve(
        "https",
        process.execPath,
        backend,
        this.#directory,
        this.#host.ip,
        `${HTTPS_PORT}`,
      ),
    ]);
  }

  /** Stops both servers. */
  async stop(): Promise<void> {
    await Promise.all(this.#servers.splice(0).map((server) => server.stop()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }

  async #serve(name: string, ...program: string[]): Promise<void> {
    const [command, ...args] = [...this.#host.enter, ...program];
    const log = this.#path(`${name}.log`);
    rmSync(log, { force: true });
    const server = new RealProcess({ command, args, log });
    this.#servers.push(server);
    await waitFor(`the ${name} server`, () => {
      if (!server.running) throw new Error(server.output());
      return server.output().includes("Server listening");
    });
  }
}

/** Waits until no check of a project is due or running, and with `commit`, until it has seen that. */
export function settled(api: Client, project: string, commit?: string): Promise<GitFollow> {
  const probe = async (): Promise<GitFollow | undefined> => {
    const follow = await api.git.get(project);
    const isBusy = follow.state === "pending" || follow.state === "deploying";
    return isBusy || (commit && follow.newest?.id !== commit) ? undefined : follow;
  };
  return waitFor(`the check of ${project}`, probe, { timeoutMs: 180_000 });
}

/** Asks for a check, and returns its result. */
export async function checked(api: Client, project: string): Promise<GitFollow> {
  await api.git.check(project);
  return settled(api, project);
}

/** Accepts the confinement of a running project, for which alone its first commit must wait. */
export async function confined(api: Client, project: string): Promise<GitFollow> {
  const { newest } = await settled(api, project);
  await api.git.accept(project, { commit: newest.id, accept: [`confined:${project}`] });
  return settled(api, project);
}
