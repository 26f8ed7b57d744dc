import { spawnSync } from "node:child_process";
import { HOST_PACKAGES, type HostPackage, hostPackageNames } from "@flotilla/cloud/host-packages";
import { installCommand, PERL_MODULES } from "@flotilla/cloud/internal/host-packages";
import { messageOf } from "@flotilla/internal";
import { resticVersion } from "../../features/backups/index.js";
import { findProgram } from "../../find-program.js";
import type { Problem } from "./problem.js";

/** Other programs that do the same job. */
const SUBSTITUTES: Readonly<Record<string, readonly string[]>> = {
  crun: ["runc"],
  runc: ["crun"],
  catatonit: ["tini-static", "docker-init"],
};

/** Returns the advice that installs a program on this distribution. */
export function installHint(program: string, path: string): string {
  const packages = HOST_PACKAGES.filter((each) => each.program === program);
  const manager = findProgram("apt-get", path) ? "apt" : findProgram("dnf", path) && "dnf";
  const download = packages[0]?.download;
  const isPackaged = manager && hostPackageNames(manager, packages).length > 0;
  const install = isPackaged ? `run ${installCommand(manager, packages)}` : `install ${program}`;
  return download ? `${install}, or get it from ${download}` : install;
}

/** Returns a problem for each program that is not on `path`, or is unsuitable. No unit runs without Perl. */
export async function programProblems(path: string): Promise<Problem[]> {
  // The problem about crun covers runc, and the running Node has the libraries that it needs.
  const packages = HOST_PACKAGES.filter(({ program }) => !["runc", "libatomic"].includes(program));
  const problems = packages.flatMap((each): Problem[] => {
    const { program, purpose, isOptional } = each;
    const fault = faultOf(each, path);
    if (fault === undefined) return [];
    const severity = program === "perl" ? "fatal" : isOptional ? "warning" : "error";
    const what = `${program} ${fault}, and is needed for ${purpose}`;
    return [{ severity, what, hint: installHint(program, path) }];
  });
  return [...problems, ...moduleProblems(path), ...(await resticProblems(path))];
}

function faultOf({ program, test }: HostPackage, path: string): string | undefined {
  if (SUBSTITUTES[program]?.some((name) => findProgram(name, path))) return undefined;
  const isFound = findProgram(program, path) !== undefined;
  // moduleProblems has more to say about Perl.
  const isUsable =
    test === undefined || program === "perl"
      ? isFound
      : spawnSync("/bin/sh", ["-c", test], { env: { PATH: path } }).status === 0;
  if (isUsable) return undefined;
  return isFound ? "is another program of that name" : "is not on PATH";
}

async function resticProblems(path: string): Promise<Problem[]> {
  if (findProgram("restic", path) === undefined) return [];
  return await resticVersion().then(
    () => [],
    (error: unknown): Problem[] => {
      const hint = "for backups, get a newer one from https://restic.net";
      return [{ severity: "warning", what: messageOf(error), hint }];
    },
  );
}

function moduleProblems(path: string): Problem[] {
  const perl = findProgram("perl", path);
  if (perl === undefined) return [];
  const script = 'print join ", ", grep { !eval "require $_" } @ARGV';
  const { stdout } = spawnSync(perl, ["-e", script, ...PERL_MODULES], { encoding: "utf8" });
  if (!stdout) return [];
  const what = `Perl lacks modules that every unit needs: ${stdout}`;
  return [{ severity: "fatal", what, hint: installHint("perl", path) }];
}
