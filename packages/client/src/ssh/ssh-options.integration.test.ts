import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { type SshOptions, type SshUse, sshArguments, throughGate } from "./ssh-options.js";

/** Gives the real ssh this configuration. */
function configure(config: string, isTTY = false): void {
  const bin = mkdtempSync(join(tmpdir(), "flotilla-ssh-"));
  writeFileSync(join(bin, "config"), config);
  writeFileSync(join(bin, "ssh"), `#!/bin/sh\nexec /usr/bin/ssh -F ${bin}/config "$@"\n`, {
    mode: 0o755,
  });
  vi.stubEnv("PATH", `${bin}:${process.env["PATH"]}`);
  const wasTTY = process.stdin.isTTY;
  process.stdin.isTTY = isTTY;
  onTestFinished(() => {
    process.stdin.isTTY = wasTTY;
    vi.unstubAllEnvs();
    rmSync(bin, { recursive: true });
  });
}

/** Returns the settings with which ssh would connect. */
function effective(use: SshUse, options: SshOptions = {}, address = "web") {
  const args = ["-G", ...sshArguments(options, address, use), "web"];
  const lines = execFileSync("ssh", args, { encoding: "utf8", stdio: "pipe" }).matchAll(
    /^(\w+) (.*)$/gm,
  );
  return Object.fromEntries([...lines].map(([, name, value]) => [name, value]));
}

describe.runIf(existsSync("/usr/bin/ssh"))("the user's SSH configuration", () => {
  it.each([
    ["yes", undefined, false, "true"],
    ["yes", true, false, "true"],
    ["ask", undefined, true, "ask"],
    ["ask", undefined, false, "accept-new"],
    ["no", undefined, false, "false"],
    ["no", true, false, "accept-new"],
    ["yes", false, false, "false"],
  ])(
    "with StrictHostKeyChecking %s, the option %s and terminal %s gives %s",
    (value, given, isTTY, result) => {
      configure(`Host web\nStrictHostKeyChecking ${value}`, isTTY);
      for (const use of ["session", "script"] as const) {
        expect(effective(use, { strictHostKeyChecking: given }).stricthostkeychecking).toBe(result);
      }
    },
  );

  it("keeps its port, user and time limits, unless they are given", () => {
    configure("Port 2222\nUser admin\nConnectTimeout 77\nServerAliveInterval 5");
    const kept = { port: "2222", user: "admin", connecttimeout: "77", serveraliveinterval: "5" };
    expect(effective("script")).toMatchObject(kept);
    expect(effective("script", { username: "root", timeoutSeconds: 3 }, "web:22")).toMatchObject({
      port: "22",
      user: "root",
      connecttimeout: "3",
    });
  });

  it("loses what would break a script, and only there", () => {
    configure(`RemoteCommand tmux attach\nRequestTTY force\nLocalForward 8080 localhost:80
      PermitLocalCommand yes\nForwardAgent yes\nLogLevel QUIET\nControlPath /tmp/shared`);
    const script = effective("script");
    const plain = {
      requesttty: "false",
      permitlocalcommand: "no",
      forwardagent: "no",
      loglevel: "ERROR",
    };
    expect(script).toMatchObject({ ...plain, controlpath: "/tmp/shared" });
    expect([script.remotecommand, script.localforward]).toEqual([undefined, undefined]);
    expect(effective("session")).toMatchObject({
      remotecommand: "tmux attach",
      forwardagent: "yes",
    });
  });

  it("and the given options apply to the jump host too", () => {
    configure("");
    const [, setting = ""] = throughGate({
      tunnel: "gate.example:2222",
      username: "o_core",
      knownHostsFile: "/my'hosts/%known",
    });
    // Mimic ssh: expand % tokens, then pass the result to a shell.
    const known: Readonly<Record<string, string>> = { "%%": "%", "%h": "10.0.0.7", "%p": "22" };
    const command = setting
      .replace("ProxyCommand='ssh' ", "")
      .replaceAll(/%./g, (each) => known[each] ?? each);
    const words = execFileSync("sh", ["-c", `printf '%s\\n' ${command}`], { encoding: "utf8" });
    expect(words.trimEnd().split("\n")).toEqual([
      ...["-o", "ConnectTimeout=10", "-o", "UserKnownHostsFile=/my'hosts/%known"],
      ...["-o", "StrictHostKeyChecking=accept-new", "-l", "o_core", "-p", "2222"],
      ...["-W", "[10.0.0.7]:22", "gate.example"],
    ]);
  });
});

it("goes straight to the machine without a tunnel", () => {
  expect(throughGate({})).toEqual([]);
});
