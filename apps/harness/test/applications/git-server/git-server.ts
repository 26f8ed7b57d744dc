import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect } from "vitest";
import type { Application } from "../application.js";
import { eventually, linesOf, type Project } from "../project.js";

const keyOf = ({ engine }: Project) => join(engine.root, "key");
const loginOf = ({ engine }: Project) => `git@${engine.host.ip}`;
const remoteOf = (project: Project) => `${loginOf(project)}:site.git`;

/** The first connection records the host key, which must then stay the same. */
function sshCommand(project: Project): string[] {
  const options = [
    ...["BatchMode=yes", "IdentityAgent=none", "StrictHostKeyChecking=accept-new"],
    `UserKnownHostsFile=${join(project.engine.root, "known_hosts")}`,
  ];
  const identity = ["-i", keyOf(project), "-p", `${project.port(2222)}`];
  return ["ssh", "-F", "/dev/null", ...identity, ...options.map((option) => `-o${option}`)];
}

const ssh = (project: Project, command: string, ...options: string[]) =>
  project.client(...sshCommand(project), "-n", ...options, loginOf(project), command);

function git(project: Project, ...args: string[]): Promise<string> {
  const variables = [
    ...["GIT_CONFIG_GLOBAL=/dev/null", `GIT_DIR=${join(project.engine.root, "clone.git")}`],
    `GIT_SSH_COMMAND=${sshCommand(project).join(" ")}`,
  ];
  const author = ["-c", "user.name=Test", "-c", "user.email=test@example.com"];
  return project.client("env", ...variables, "git", ...author, ...args);
}

/** A record is a pushed branch. The check uses a terminal, sudo and cron as the user PUID. */
export const gitServer: Application = {
  name: "git-server",
  images: ["git-server"],
  programs: ["git", "ssh", "ssh-keygen"],
  async prepare(project) {
    await project.client("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", keyOf(project));
    project.set("PUBLIC_KEY", readFileSync(`${keyOf(project)}.pub`, "utf8").trim());
    await git(project, "init", "--bare");
  },
  install: (project) => eventually("sshd", () => ssh(project, "git init --bare site.git")),
  async write(project, record) {
    const emptyTree = await git(project, "hash-object", "-w", "-t", "tree", "/dev/null");
    const commit = await git(project, "commit-tree", "-m", record, emptyTree);
    await git(project, "push", remoteOf(project), `${commit}:refs/heads/${record}`);
  },
  async read(project) {
    const branches = await git(project, "ls-remote", "--heads", remoteOf(project));
    return linesOf(branches).map((line) => line.split("refs/heads/")[1]);
  },
  async check(project) {
    const terminal = await ssh(project, "tty && id -u && sudo id -u", "-tt");
    expect(linesOf(terminal)).toEqual([expect.stringMatching(/^\/dev\/pts\/\d+$/), "1234", "0"]);
    const repository = statSync(join(project.directory, "config/site.git"));
    expect(repository).toMatchObject({ uid: 1234, gid: 1235 });
    await eventually("the cron job", async () => {
      expect(await ssh(project, "cat /dev/shm/cron-user")).toBe("1234");
    });
  },
};
