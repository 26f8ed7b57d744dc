import { readFileSync } from "node:fs";
import { canChangeUser } from "@flotilla/test-support/abilities";
import { expect, onTestFinished, test } from "vitest";
import {
  openPseudoTerminal,
  type ProcessSpec,
  type PseudoTerminal,
  type PseudoTerminalOptions,
} from "../src/index.js";
import { busyboxRoot, CONTAINER_CASES } from "./containers.js";
import { withoutDescriptors } from "./descriptors.js";
import { observe, PATH, testRuntime, until } from "./support.js";

interface Shown {
  readonly terminal: PseudoTerminal;
  readonly spec: Pick<ProcessSpec, "stdin" | "stdout" | "stderr" | "environment">;
  text: string;
  hasEnded: boolean;
}

async function openTerminal(options?: PseudoTerminalOptions): Promise<Shown> {
  const terminal = await openPseudoTerminal({ rows: 30, columns: 90 }, options);
  onTestFinished(() => terminal[Symbol.dispose]());
  const stdin = { terminal: terminal.path, taken: "fail" } as const;
  const environment = { PATH, TERM: "dumb" };
  const spec = { stdin, stdout: "stdin", stderr: "stdin", environment } as const;
  const shown: Shown = { terminal, spec, text: "", hasEnded: false };
  terminal.output.on("data", (piece: Buffer) => {
    shown.text += piece;
  });
  terminal.output.once("end", () => {
    shown.hasEnded = true;
  });
  return shown;
}

/** Says what comes from its terminal, until that is hung up. */
const SCRIPT = `
  trap "stty size" WINCH; trap "echo interrupted" INT; stty size
  while [ -t 0 ]; do read word && echo "got $word"; done
`;

const canContain = CONTAINER_CASES.length > 0;

test.each(["a process", ...(canContain ? ["a container"] : [])])(
  "%s has a terminal with its size and its keys",
  async (kind) => {
    const root = kind === "a container" ? { rootDirectory: await busyboxRoot() } : {};
    const { sandbox } = await observe(await testRuntime(), root);
    const shown = await openTerminal();
    const running = await sandbox.exec({ path: "sh", argv: ["sh", "-c", SCRIPT], ...shown.spec });
    expect(await running.executed).toBeUndefined();
    await until(() => shown.text.includes("30 90"));
    shown.terminal.resize({ rows: 40, columns: 100 });
    await until(() => shown.text.includes("40 100"));
    shown.terminal.input.write("word\n");
    await until(() => shown.text.includes("got word"));
    shown.terminal.input.write("\x03");
    await until(() => shown.text.includes("interrupted"));
    shown.terminal[Symbol.dispose]();
    await running.exited;
  },
);

test.runIf(canContain)(
  "^C ends a container's first process, which the kernel would not",
  async () => {
    const { sandbox } = await observe(await testRuntime(), { rootDirectory: await busyboxRoot() });
    const shown = await openTerminal({
      onWithheld: (signal) => void sandbox.signal(sleep.pid, signal),
    });
    const sleep = await sandbox.exec({ path: "sleep", argv: ["sleep", "1000"], ...shown.spec });
    expect(await sleep.executed).toBeUndefined();
    // Its terminal is its own only when it has begun.
    await until(() => readFileSync(`/proc/${sleep.pid}/comm`, "utf8") === "sleep\n");
    shown.terminal.input.write("\x03");
    expect(await sleep.exited).toMatchObject({ type: "signaled", signal: "SIGINT" });
  },
);

test.runIf(canChangeUser)("a terminal belongs to its process's user", async () => {
  const { run } = await observe(await testRuntime());
  const shown = await openTerminal();
  const argv = ["sh", "-c", 'stat -c "%U %a" "$(tty)" && echo written > "$(tty)"'];
  await run({ path: "sh", argv, ...shown.spec, user: "nobody" });
  await until(() => shown.hasEnded);
  expect(shown.text).toBe("nobody 620\r\nwritten\r\n");
});

test("running out of file descriptors gives an error and does not crash the daemon", async () => {
  await withoutDescriptors(async () => {
    const opened = openPseudoTerminal({ rows: 30, columns: 90 });
    await expect(opened).rejects.toMatchObject({ code: "helper-unavailable" });
  });
});
