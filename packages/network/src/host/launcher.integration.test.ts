import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { Launcher } from "./launcher.js";
import LAUNCHER_SCRIPT from "./launcher.pl?raw";

it("passes arguments and large texts unchanged, also for concurrent commands", async () => {
  using launcher = new Launcher();
  expect(await launcher.run(["printf", "[%s]", "a,b\n", "$HOME é", ""])).toBe("[a,b\n][$HOME é][]");

  const texts = ["", "a", "b\n", "é", "\0"].map((text) => text.repeat(300_000));
  const outputs = await Promise.all(texts.map((text) => launcher.run(["cat"], text)));
  expect(outputs.map((output, index) => output === texts[index])).not.toContain(false);
});

it("reports errors, signals and missing programs", async () => {
  using launcher = new Launcher();
  const shell = (script) => launcher.run(["sh", "-c", script], "unread".repeat(100_000));
  await expect(shell("echo wrong >&2; exit 3")).rejects.toThrow("sh failed: wrong");
  await expect(shell("kill -PIPE $$")).rejects.toThrow("sh failed: status 141");
  await expect(launcher.run(["no-such-program"])).rejects.toMatchObject({
    code: "missing-program",
    hint: "install the package no-such-program",
  });
});

it("uses one process, and replaces it if it dies", async () => {
  using launcher = new Launcher();
  const pid = async () =>
    Number(await launcher.run(["sh", "-c", "cut -d' ' -f4 /proc/$PPID/stat"]));
  const first = await pid();
  expect(await pid()).toBe(first);

  process.kill(first, "SIGKILL");
  await expect(pid()).rejects.toThrow("the launcher has exited");
  expect(await pid()).not.toBe(first);
});

it("kills a command at the time limit", () => {
  const encode = (...fields) => fields.map((text) => Buffer.from(text).toString("hex")).join();
  const options = { input: `${encode("1", "", "sleep", "100")}\n`, encoding: "utf8" };
  const { stdout } = spawnSync("perl", ["-e", LAUNCHER_SCRIPT, "1"], options);
  expect(stdout).toContain(encode("1", "timeout"));
});
