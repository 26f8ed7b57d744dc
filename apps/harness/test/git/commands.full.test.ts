// The commands of `flotilla git`: what they print, and that each hint's command works.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { script } from "../compose/test-project.js";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { untilRunIn } from "../observe.js";
import { hinted, publicly, refused } from "./commands.js";
import { canServeGit, Forge } from "./servers.js";
import { grant } from "./site.js";

const app = (more = {}) => ({
  services: {
    web: script("exec sleep 9999", { deploy: { update_config: { monitor: "0s" } }, ...more }),
  },
});

describe.runIf(canRunNetworkCluster && canServeGit)("flotilla git", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let forge: Forge;
  let n1: NetworkMachine;

  const fileWith = (name: string, text: string) => {
    writeFileSync(join(cluster.root, name), text);
    return join(cluster.root, name);
  };

  /** Makes a project follow a public repository. Only commands check it. */
  async function following(name: string, files: object, ...options: string[]) {
    const repository = forge.repository(`public-${name}`);
    repository.push(files, "Begin");
    await grant(cluster, name);
    await n1.ok("git", "follow", name, ...publicly(forge, repository, "1d"), ...options);
    return repository;
  }

  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1, flags: ["--ingress=false"] });
    [n1] = cluster.machines;
    await cluster.loadBusybox();
    forge = await Forge.start(cluster.root, cluster.client);
  }, 300_000);
  afterAll(async () => {
    await forge?.stop();
    await cluster?.[Symbol.asyncDispose]();
  });

  it("prints a deploy key once, and each command that it then names works", async () => {
    const repository = forge.repository("keyed");
    const commit = repository.push({ "compose.yaml": app() }, "Add \x1b[2Jthe app");
    await grant(cluster, "keyed");
    const printed = await n1.ok("git", "follow", "keyed", repository.sshUrl, "--interval=1d");
    expect(printed).toContain(`The server's host key is ${forge.hostKey}`);
    const [key] = /^ssh-ed25519 .*/m.exec(printed);

    const refusal = await refused(n1, ...hinted(printed, "git check"));
    expect(refusal).not.toContain(key);
    expect(await n1.ok(...hinted(refusal, "git status"))).toContain(`Deploy key: ${key}`);

    forge.authorize(key);
    const done = await n1.ok(...hinted(printed, "git check"));
    expect(done).toMatch(
      new RegExp(`^keyed is up to date with ${commit.slice(0, 12)} \\(Add .*\\)\n$`),
    );
    expect(done).not.toContain("\x1b");
    expect(await n1.ok("git", "follow", "keyed", "--interval=12h")).toBe(
      `keyed follows branch main of ${repository.sshUrl}, every 12h\n${done}`,
    );
    expect(await n1.ok("git", "ls")).toMatch(
      new RegExp(`^keyed\\s+current\\s+${commit.slice(0, 12)}\\s.*main`, "m"),
    );

    await forge.changeHostKey();
    const changed = await refused(n1, "git", "check", "keyed");
    expect(await n1.ok(...hinted(changed, "git follow"))).toContain(done);
  });

  it("asks for a private CA and for a token, which it reads from a file and never prints", async () => {
    const repository = forge.repository("private");
    repository.push({ "compose.yaml": app() });
    await grant(cluster, "private");
    const withFile = (text: string, file: string) =>
      hinted(text, "git follow").map((word) => (word === "FILE" ? file : word));

    const untrusted = await refused(n1, "git", "follow", "private", repository.httpsUrl);
    const closed = await refused(n1, ...withFile(untrusted, forge.caFile));
    // The token is given in place of its file by mistake.
    const mistaken = await refused(n1, ...withFile(closed, forge.token));
    expect(mistaken).toContain("--token-file: cannot read the file");
    expect(await refused(n1, ...withFile(closed, fileWith("empty", "\n")))).toContain("is empty");

    const done = await n1.ok(...withFile(closed, fileWith("token", `${forge.token}\r\n`)));
    expect(done).toContain("private is up to date");
    const status = await n1.ok("git", "status", "private");
    expect(status).toMatch(/^Token: +stored$/m);
    const json = await n1.ok("git", "status", "private", "-o", "json");
    expect(mistaken + done + status + json).not.toContain(forge.token);
  });

  it("stores variables by the rules of .env, and lists only their names", async () => {
    const files = { "compose.yaml": app({ environment: { A: `\${A}`, B: `\${B:-unset}` } }) };
    const first = fileWith("first.env", "# comment\r\nA='one $two'\r\nexport B=b # why\r\n");
    await following("variables", files, "--env-file", first);
    const values = () => untilRunIn(n1.api, "variables-web@1", 'echo "$A/$B"');
    expect(await values()).toBe("one $two/b\n");
    expect(await n1.ok("git", "env", "variables")).toBe("A\nB\n");

    const change = ["--env-file", fileWith("second.env", "A=three\n"), "--unset", "B"];
    expect(await n1.ok("git", "env", "variables", ...change)).toMatch(
      /^Variables of variables: A\n/,
    );
    expect(await values()).toBe("three/unset\n");

    const unknown = await refused(n1, "git", "env", "variables", "--unset", "B");
    expect(await n1.ok(...hinted(unknown, "git env"))).toBe("A\n");
    const broken = fileWith("broken.env", "A=1\nB='open\n");
    expect(await refused(n1, "git", "env", "variables", "--env-file", broken)).toContain(
      "broken.env:2",
    );
  });

  it("names the grant that a commit lacks", async () => {
    const repository = await following("ports", { "compose.yaml": app() });
    repository.push({ "compose.yaml": app({ ports: ["9080:80"] }) });
    const refusal = await refused(n1, "git", "check", "ports");
    await n1.ok(...hinted(refusal, "project grant"));
    expect(await n1.ok(...hinted(refusal, "git check"))).toContain("ports is up to date");

    repository.push({ "compose.yaml": app({ cap_add: ["NET_ADMIN"] }) });
    const privileged = await refused(n1, "git", "check", "ports");
    expect(await n1.ok(...hinted(privileged, "git follow"))).toContain("ports is up to date");
  });

  it("deploys a commit that waits only once its consequence is named", async () => {
    const both = { services: { ...app().services, old: app().services.web } };
    const repository = await following("shrinks", { "compose.yaml": both });
    const commit = repository.push({ "compose.yaml": app() });
    const refusal = await refused(n1, "git", "check", "shrinks");
    expect(refusal.match(/would remove old/g)).toHaveLength(1);
    expect(await n1.ok("git", "status", "shrinks")).toMatch(/^State: +waiting\n.*waits/m);

    expect(await refused(n1, "git", "accept", "shrinks", commit)).toContain("--accept");
    expect(await n1.api.findUnit("shrinks-old@1.service")).toBeDefined();
    expect(await n1.ok(...hinted(refusal, "git accept"))).toContain("shrinks is up to date");
    expect(await n1.api.findUnit("shrinks-old@1.service")).toBeUndefined();
  });

  it("pauses, resumes, returns at once with --no-block, and stops following", async () => {
    const repository = await following("rests", { "compose.yaml": app() });
    const paused = await n1.ok("git", "pause", "rests");
    const commit = repository.push({ "compose.yaml": app({ environment: { V: "2" } }) });
    expect(await refused(n1, "git", "check", "rests")).toContain("flotilla git resume rests");
    expect(await n1.ok("git", "follow", "rests", "--interval=2h")).toContain("rests stays paused");
    expect(await n1.ok(...hinted(paused, "git resume"))).toContain(commit.slice(0, 12));

    const started = await n1.ok("git", "check", "rests", "--no-block");
    expect(await n1.ok(...hinted(started, "git status"))).toMatch(/^Project: +rests$/m);

    await n1.ok("git", "unfollow", "rests");
    expect(await refused(n1, "git", "status", "rests")).toContain("follows no repository");
    expect(await untilRunIn(n1.api, "rests-web@1", "echo $V")).toBe("2\n");
  });
});
