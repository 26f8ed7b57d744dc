import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { canMount } from "@flotilla/test-support/abilities";
import { describe, expect, test } from "vitest";
import type { ArgumentTest, CallOutcome, Protection, SystemCallRule } from "../src/index.js";
import { observe, temporaryDirectory, testRuntime } from "./support.js";

/** Runs a shell script with the given protection and returns its output. */
async function seen(script: string, protection: Protection, user?: string): Promise<string> {
  const { shell, output } = await observe(await testRuntime());
  await shell(script, { protection, ...(user !== undefined && { user }) });
  return (output.stdout + output.stderr).trim();
}

describe.runIf(canMount)("protection", () => {
  test("paths: read-only with exceptions, hidden, empty, bound; and only for the process", async () => {
    const root = await temporaryDirectory();
    for (const name of ["a/open", "hidden", "empty", "source"]) {
      await mkdir(join(root, name), { recursive: true });
      await writeFile(join(root, name, "file"), name);
    }
    const at = (path: string): string => join(root, path);
    const script = [
      `cd ${root}`,
      "touch a/new 2>/dev/null || echo read-only",
      "touch a/open/new && echo writable",
      "ls hidden | wc -l; ls empty | wc -l; touch empty/new && echo new",
      "cat bound/file; wc -c < source/file",
    ].join("; ");
    const mounts: Protection["mounts"] = [
      { kind: "read-only", path: at("a") },
      { kind: "keep", path: at("a/open") },
      { kind: "inaccessible", path: at("hidden") },
      { kind: "inaccessible", path: at("source/file") },
      { kind: "temporary", path: at("empty"), options: "mode=755" },
      { kind: "bind", source: at("source"), path: at("bound"), readOnly: true },
      { kind: "read-only", path: at("not-there"), optional: true },
    ];
    expect((await seen(script, { mounts })).split("\n")).toEqual([
      "read-only",
      "writable",
      "0",
      "0",
      "new",
      "source0",
    ]);
    expect(await seen(`touch ${at("a/new")} && cat ${at("hidden/file")}`, {})).toBe("hidden");
  });

  test("the whole file system read-only, but for /proc, /sys and /dev", async () => {
    const keep = ["/proc", "/sys", "/dev"].map((path) => ({ kind: "keep", path }) as const);
    const script =
      "touch /var/tmp/x 2>&1 | grep -o Read-only; echo 1 > /dev/null && echo 1 > /proc/self/oom_score_adj && echo fine";
    expect(await seen(script, { mounts: [{ kind: "read-only", path: "/" }, ...keep] })).toBe(
      "Read-only\nfine",
    );
  });

  test("few devices, a network of its own", async () => {
    const script =
      "ls /dev | grep -cvE '^(null|zero|full|u?random|tty|pts|ptmx|shm|mqueue|hugepages|fd|std(in|out|err))$'; echo x > /dev/null && tail -n +3 /proc/net/dev | cut -d: -f1";
    const protection = { mounts: [{ kind: "devices" }], namespaces: ["network", "ipc"] } as const;
    expect((await seen(script, protection)).replace(/\s+/g, " ")).toMatch(/^0 lo/);
  });

  test("capabilities and new privileges", async () => {
    const script = "grep -E '^(CapEff|CapBnd|NoNewPrivs)' /proc/self/status | cut -f2";
    const kill = "0000000000000020";
    const few = {
      capabilities: ["CAP_KILL", "CAP_CHOWN"],
      droppedCapabilities: ["CAP_CHOWN"],
      noNewPrivileges: true,
    };
    expect((await seen(script, few)).split("\n")).toEqual([kill, kill, "1"]);
    const ambient = { capabilities: ["CAP_KILL"], ambientCapabilities: ["CAP_KILL"] };
    expect((await seen(script, ambient, "nobody")).split("\n")).toEqual([kill, kill, "0"]);
    const alone = { ...ambient, ownUsers: true, secureBits: ["noroot"] };
    expect((await seen(script, alone, "nobody")).split("\n")).toEqual([kill, kill, "0"]);
    await expect(seen("true", { capabilities: ["CAP_NONE"] })).rejects.toThrow(/CAP_NONE/);
  });

  test("system calls: by name and by argument, an error or the end", async () => {
    const calls = (
      names: string,
      outcome: CallOutcome,
      when?: readonly ArgumentTest[],
    ): SystemCallRule => ({ calls: names.split(" "), outcome, ...(when && { when }) });
    const script = `perl -MSocket -e '
      print mkdir("/dev/shm/x") ? "made" : 0 + $!;
      print " ", socket(my $s, $_, SOCK_STREAM, 0) ? "open" : 0 + $! for AF_UNIX, AF_INET;
      print " ", syscall(9999) < 0 ? 0 + $! : "?"'`;
    const one = { argument: 0, values: [1], not: true };
    const rules = [calls("mkdir mkdirat", 13), calls("socket", 97, [one])];
    const denying = { systemCalls: [{ rules, otherwise: "allow" }] } as const;
    expect(await seen(script, denying)).toBe("13 open 97 38");
    expect(await seen(script, denying, "nobody")).toBe("13 open 97 38");
    const { shell, run } = await observe(await testRuntime());
    const killing: Protection = {
      systemCalls: [{ rules: [calls("sync", "kill")], otherwise: "allow" }],
    };
    expect(await shell("exec sync", { protection: killing })).toMatchObject({ signal: "SIGSYS" });
    const strict: Protection = { systemCalls: [{ rules: [], otherwise: "kill" }] };
    const missing = await run({ path: "/does/not/exist", protection: strict });
    expect(missing).toEqual({ type: "exited", code: 203 });
  });

  test.runIf(process.arch === "x64")("system calls of another architecture", async (context) => {
    // mkdir(NULL) as 32-bit programs call it; exits with the error that it gets.
    const code = "b82700000031dbcd80f7d889c7b83c0000000f05";
    const path = join(await temporaryDirectory(), "call");
    await writeFile(path, elf(Buffer.from(code, "hex")), { mode: 0o755 });
    const { run } = await observe(await testRuntime());
    const end = (protection: Protection) => run({ path, protection });
    const plain = await end({});
    context.skip("signal" in plain, "this kernel takes no 32-bit calls");
    const rules = [{ calls: ["mkdir"], outcome: 13 }];
    expect(await end({ architectures: ["x86"] })).toEqual({ type: "exited", code: 14 });
    expect(await end({ systemCalls: [{ rules, otherwise: "allow" }] })).toMatchObject({ code: 13 });
    expect(await end({ architectures: [] })).toMatchObject({ signal: "SIGSYS" });
  });
});

/** The smallest program that Linux runs on x86-64: headers, then the code. */
function elf(code: Buffer): Buffer {
  const [base, headers] = [0x40_0000n, 120];
  const size = BigInt(headers + code.length);
  const head = Buffer.alloc(headers);
  head.write("7f454c46020101", "hex");
  head.writeUInt32LE(0x3e_0002, 16);
  head.writeUInt32LE(1, 20);
  head.writeBigUInt64LE(base + BigInt(headers), 24);
  head.writeBigUInt64LE(64n, 32);
  head.writeUInt16LE(64, 52);
  head.writeUInt16LE(56, 54);
  head.writeUInt16LE(1, 56);
  head.writeUInt32LE(1, 64);
  head.writeUInt32LE(5, 68);
  for (const [offset, value] of [base, base, size, size, 0x1000n].entries()) {
    head.writeBigUInt64LE(value, 80 + 8 * offset);
  }
  return Buffer.concat([head, code]);
}
