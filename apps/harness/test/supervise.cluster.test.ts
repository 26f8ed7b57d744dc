import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { expect, it, onTestFinished } from "vitest";

const ROOT = resolve(import.meta.dirname, "../../..");
const INIT = join(ROOT, "apps/cli/bin/flotilla-init");
const FLOTILLA = join(ROOT, "bin/flotilla");

const CHILD = `sleep 4711.${process.pid}`;
/** Prints a line when told to end, and has a child that has left its session. */
const WEB = `[Service]
ExecStart=/bin/sh -c 'setsid ${CHILD} & trap "echo bye; exit" TERM; echo up; while :; do sleep 0.1; done'
[Install]
WantedBy=multi-user.target
`;

it.skipIf(!canMount)("flotilla supervise is the first process of a container", async () => {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-init-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, "web.service"), WEB);
  const state = mkdtempSync(join(tmpdir(), "flotilla-init-"));
  onTestFinished(() => rmSync(state, { recursive: true, force: true }));
  const supervise = [INIT, FLOTILLA, "supervise", "--state", state, directory];
  const container = spawn(
    "unshare",
    ["--pid", "--fork", "--kill-child", "--mount-proc", ...supervise],
    { stdio: ["ignore", "pipe", "inherit"] },
  );
  onTestFinished(() => void container.kill("SIGKILL"));
  let output = "";
  container.stdout.on("data", (data: Buffer) => {
    output += data.toString();
  });
  await expect.poll(() => output, { timeout: 20_000 }).toMatch(/web.service sh\[\d+\]: up/);
  const { pid } = container;
  const first = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").trim();
  const inside = (script: string): string =>
    execFileSync("nsenter", ["-t", first, "-p", "-m", "sh", "-c", script]).toString();

  // As `docker exec` may leave one: an orphan that ends is reaped.
  inside("sleep 0.1 & exit");
  const zombies = "sleep 0.5; cat /proc/[0-9]*/status 2>/dev/null | grep -c '^State:.Z' || :";
  await expect.poll(() => inside(zombies).trim(), { timeout: 10_000, interval: 200 }).toBe("0");

  process.kill(Number(first), "SIGTERM");
  // Wait for "close": output may still be pending at "exit".
  expect((await once(container, "close"))[0]).toBe(0);
  expect(output).toContain("bye");
  expect(() => execFileSync("pgrep", ["-fx", CHILD])).toThrow();
});
