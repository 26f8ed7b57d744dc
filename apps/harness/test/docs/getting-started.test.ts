import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { TestNetwork } from "@flotilla/test-support";
import { marked } from "marked";
import { expect, it, onTestFinished } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { FLOTILLA, FLOTILLAD } from "../../src/index.js";
import { canRunNetworkCluster, NetworkCluster } from "../network/cluster.js";

const page = readFileSync(join(REPOSITORY, "docs/start/getting-started.md"), "utf8");
const blocks = marked.lexer(page).filter((token) => token.type === "code");

/** A block that starts with `# NAME` is a file that the reader saves. */
const files = blocks.flatMap(({ text }) => {
  const name = /^# (\S+)\n/.exec(text)?.[1];
  return name === undefined ? [] : [{ name, text }];
});

/** Each `$` line of a console block is a command, followed by lines that it must print. */
const steps = blocks
  .filter(({ lang }) => lang === "console")
  .flatMap(({ text }) => text.split(/^\$ /m).slice(1))
  .map((step) => {
    const [command, ...output] = step.trimEnd().split("\n");
    return { command, output, code: Number(/# exits with (\d+)$/.exec(command)?.[1] ?? 0) };
  });

/** `…` matches any text within the line, and spaces match any blanks. */
function linePattern(line: string): RegExp {
  const literal = (text: string) =>
    text.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&").replaceAll(/ +/g, "[ \\t]+");
  return new RegExp(`^${line.split(/ *… */).map(literal).join(".*")} *$`, "m");
}

it.runIf(canRunNetworkCluster)("docs/start/getting-started.md works as written", async () => {
  expect(steps[0].command).toBe("flotillad init");
  const cluster = new NetworkCluster(await TestNetwork.create());
  onTestFinished(() => cluster[Symbol.asyncDispose]());
  const machine = await cluster.addMachine("n1");

  const [bin, project] = ["bin", "hello"].map((name) => join(cluster.root, name));
  for (const directory of [bin, project]) mkdirSync(directory);
  for (const { name, text } of files) writeFileSync(join(project, name), `${text}\n`);
  const install = (name: string, program: string, flags: readonly string[] = []) => {
    const words = flags.map((flag) => `'${flag}'`).join(" ");
    const script = `#!/bin/sh\nexec '${process.execPath}' '${program}' "$@" ${words}\n`;
    writeFileSync(join(bin, name), script, { mode: 0o755 });
  };
  install("flotilla", FLOTILLA);
  // These flags keep the data in the test's directory and install no service on the host.
  install("flotillad", FLOTILLAD, [...machine.flags, `--system-root=${machine.home}/root`]);
  machine.env = { ...machine.env, PATH: `${bin}:${process.env["PATH"]}` };

  for (const { command, output, code } of steps) {
    const result = await machine.exec("sh", "-c", `exec 2>&1; cd '${project}' && ${command}`);
    expect(result.code, `${command}\n${result.stdout}`).toBe(code);
    for (const line of output) expect.soft(result.stdout, command).toMatch(linePattern(line));
    if (command !== "flotillad init") continue;
    // The page's instruction for a host without systemd.
    expect(result.stdout).toContain(`flotillad --data-dir ${machine.data}`);
    machine.start();
    await machine.printed(/node is up/);
    await machine.sees("voter up");
  }
});
