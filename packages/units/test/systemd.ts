import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** The version of systemd's offline tools; undefined where they are not installed. */
export function systemdVersion(): number | undefined {
  try {
    const text = execFileSync("systemd-analyze", ["--version"], { encoding: "utf8" });
    return Number(/^systemd (\d+)/.exec(text)?.[1]);
  } catch {
    return undefined;
  }
}

/** The keys that this package knows and its reference version, systemd 252, does not. */
export const NEWER_KEYS: ReadonlySet<string> = new Set(["RestartSteps", "RestartMaxDelaySec"]);

/** The reason shown when oracle tests are skipped. */
export const NEEDS_SYSTEMD = "needs systemd-analyze and systemd-escape (Debian package systemd)";

export interface Verdict {
  /** Lines that systemd complains of. */
  readonly lines: ReadonlySet<number>;
  /** systemd's output, for the failure message. */
  readonly messages: readonly string[];
  /** True if systemd rejects the unit. */
  readonly refused: boolean;
}

/** Runs `systemd-analyze verify` on unit files, each in isolation with only empty targets. */
export function verify(units: ReadonlyMap<string, string>): Map<string, Verdict> {
  const folder = mkdtempSync(join(tmpdir(), "flotilla-units-"));
  try {
    mkdirSync(folder, { recursive: true });
    for (const target of ["sysinit", "basic", "shutdown", "default", "multi-user", "system"]) {
      const type = target === "system" ? "slice" : "target";
      writeFileSync(join(folder, `${target}.${type}`), "[Unit]\n");
    }
    for (const [name, text] of units) writeFileSync(join(folder, name), text);
    const names = [...units.keys()].map((name) => join(folder, name));
    const { stderr } = spawnSync("systemd-analyze", ["verify", "--man=no", ...names], {
      encoding: "utf8",
      maxBuffer: 64 * 1024 * 1024,
      env: { ...process.env, SYSTEMD_UNIT_PATH: folder, LC_ALL: "C.UTF-8" },
    });
    return collect([...units.keys()], stderr);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * The name in [Install] that `systemctl enable` refuses; it stops at the first, and `verify` looks at none.
 * Templates are enabled as they are, without an instance.
 */
export function refusedInstallName(name: string, text: string): string | undefined {
  const root = mkdtempSync(join(tmpdir(), "flotilla-units-"));
  try {
    const folder = join(root, "etc/systemd/system");
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, name), text);
    const { stderr } = spawnSync("systemctl", [`--root=${root}`, "enable", name], {
      encoding: "utf8",
      env: { ...process.env, LC_ALL: "C.UTF-8" },
    });
    const refused =
      /cannot alias \S+ as (.+)\.$/m.exec(stderr) ?? /"(.+)" is not a valid unit name/.exec(stderr);
    return refused?.[1];
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function collect(names: readonly string[], output: string): Map<string, Verdict> {
  const verdicts = new Map(
    names.map((name) => [
      name,
      { lines: new Set<number>(), messages: [] as string[], refused: false },
    ]),
  );
  for (const line of output.split("\n")) {
    const place = /^\S*\/([^/:]+):(\d+): (.*)$/.exec(line);
    const verdict = verdicts.get(place?.[1] ?? "");
    if (place !== null && verdict !== undefined) {
      verdict.lines.add(Number(place[2]));
      verdict.messages.push(place[3]!);
      continue;
    }
    // `verify` lets a unit that was refused pass in one case: its own check of commands.
    const refused =
      /^Unit (\S+) (?:has a bad unit file setting|failed to load properly)/.exec(line) ??
      /^Failed to prepare filename .*\/([^/:]+):/.exec(line);
    const found = verdicts.get(refused?.[1] ?? "");
    if (found !== undefined) found.refused = true;
    const own = verdicts.get(/^(\S+?): /.exec(line)?.[1] ?? "");
    own?.messages.push(line);
  }
  return verdicts;
}
