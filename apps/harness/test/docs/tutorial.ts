import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { TestNetwork } from "@flotilla/test-support";
import { marked } from "marked";
import { expect, onTestFinished } from "vitest";
import {
  assembleDebianRoot,
  hasDebianApplication,
} from "../../../../packages/container/test/debian-roots.js";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { FLOTILLA } from "../../src/index.js";
import { busyboxContext, writeFiles } from "../images/support.js";
import { canRunIngress, startPebble } from "../ingress/pebble.js";
import { canRunNetworkCluster, NetworkCluster } from "../network/cluster.js";
import { run } from "../run.js";

export const canFollowTutorial =
  canRunNetworkCluster && canRunIngress && hasDebianApplication("redis");

type Step = { file: string; text: string } | { command: string; output: string[] };

/**
 * Reads the steps of docs/start/getting-started.md. A block after a paragraph that ends in "`NAME`:" is
 * a file to save. In a console block, each `$` line is a command, followed by lines that it must print.
 */
export function readSteps(): Step[] {
  const page = readFileSync(join(REPOSITORY, "docs/start/getting-started.md"), "utf8");
  const tokens = marked.lexer(page).filter(({ type }) => type !== "space");
  return tokens.flatMap((token, i): Step[] => {
    if (token.type !== "code") return [];
    if (token.lang !== "console") {
      const file = /`([\w.]+)`:$/.exec(tokens[i - 1].raw.trim())?.[1];
      return file === undefined ? [] : [{ file, text: token.text }];
    }
    const [, ...steps] = token.text.split(/^\$ /m);
    return steps.map((step) => {
      const [command, ...output] = step.trimEnd().split("\n");
      return { command, output };
    });
  });
}

/** `…` matches any text within the line, and spaces match any blanks. */
function linePattern(line: string): RegExp {
  const literal = (text: string) =>
    text.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll(/ +/g, "[ \\t]+");
  return new RegExp(`^${line.split(/ *… */).map(literal).join(".*")} *$`, "m");
}

/** Gives the cluster the tutorial's two images, made from this host's programs. */
async function buildStandIns(cluster: NetworkCluster): Promise<void> {
  const redis = writeFiles(cluster.root, {
    // The official image accepts connections from other hosts.
    start: 'if [ "$1" = redis-server ]; then exec "$@" --protected-mode no; fi; exec "$@"',
    Dockerfile: 'FROM scratch\nCOPY root start /\nWORKDIR /data\nENTRYPOINT ["sh", "/start"]',
  });
  await assembleDebianRoot("redis", join(redis, "root"));
  await cluster.ok("image", "build", "-t", "redis:7", redis);
  await cluster.ok("image", "build", "-t", "busybox", busyboxContext(cluster.root));
}

/**
 * Runs the steps on a laptop, in a network without a route to the outside. Pebble stands in for Let's
 * Encrypt. The server has no sshd, so `flotillad init` and a context stand in for `machine init`.
 */
export async function followTutorial([first, ...steps]: Step[]): Promise<void> {
  expect(first).toMatchObject({ command: expect.stringMatching(/^flotilla machine init /) });
  const cluster = new NetworkCluster(await TestNetwork.create());
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const server = await cluster.addMachine("server1");
  cluster.client = await cluster.network.addHost("laptop");
  await server.init();
  await buildStandIns(cluster);
  const pebble = await startPebble({
    root: cluster.root,
    resolveTo: server.ip,
    host: cluster.client,
  });
  onTestFinished(() => pebble[Symbol.asyncDispose]());

  const [home, project] = ["home", "hello"].map((name) => join(cluster.root, name));
  for (const directory of [home, project]) mkdirSync(directory);
  const prelude = `exec 2>&1; cd '${project}'; export HOME='${home}'; unset XDG_CONFIG_HOME
    flotilla() { '${process.execPath}' '${FLOTILLA}' "$@"; }
    curl() { command curl -sS --noproxy '*' --cacert '${pebble.rootFile}' --connect-to ::${server.ip} "$@"; }`;
  const onLaptop = async (command: string) => {
    const [enter, ...args] = [...cluster.client.enter, "sh", "-c", `${prelude}\n${command}`];
    const { code, stdout } = await run(enter, args, { timeoutMs: 300_000 });
    expect(code, `${command}\n${stdout}`).toBe(0);
    return stdout;
  };
  await onLaptop(await cluster.ok("context", "create", "laptop", "--role", "admin"));

  const localize = (text: string) =>
    text
      .replaceAll("203.0.113.1", server.ip)
      .replace("ingress acme --directory letsencrypt", pebble.acmeArguments.join(" "))
      .replace("https://acme-v02.api.letsencrypt.org/directory", pebble.directory)
      .replaceAll("/var/backups/flotilla", join(cluster.root, "backups"));
  for (const step of steps) {
    if ("file" in step) {
      writeFileSync(join(project, step.file), `${step.text}\n`);
      continue;
    }
    const command = localize(step.command);
    expect(command).not.toContain("letsencrypt");
    const printed = await onLaptop(command);
    for (const line of step.output) {
      expect.soft(printed, command).toMatch(linePattern(localize(line)));
    }
  }
}
