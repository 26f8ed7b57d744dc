import type { Finding } from "@flotilla/client";
import type { Command } from "commander";
import type { Context } from "../../command-context.js";
import { Exit } from "../../errors.js";
import { renamerFor } from "../../output/display-names.js";
import { formatOption } from "../../output/format-option.js";
import { addAccept } from "./accept.js";

/** The text lists this many findings of each kind. */
const LISTED_MAX = 10;

/** `flotilla doctor`: prints the cluster's problems, each with a hint. */
export function addDoctor(program: Command, context: (command: Command) => Context): void {
  const doctor = program
    .command("doctor")
    .description("check machines, the store, units, clocks, disks and certificates for problems")
    .addOption(formatOption())
    .action(async (_: unknown, command: Command) => {
      const { api, output, paint } = context(command);
      const { findings, accepted = [], machinesChecked } = await api.doctor();
      const subjects = findings.map(({ where, subject = where, what }) => `${subject} ${what}`);
      const rename = await renamerFor(api, output.isData ? [] : subjects);
      await output.show(findings, () => {
        const lines = shortened(findings).map(
          ({ severity, where, subject = where, what, hint, cause }) => {
            const label = paint(severity === "error" ? "red" : "yellow", severity);
            const indent = cause === undefined ? "" : "    ";
            const text = subject === "cluster" ? what : `${subject}: ${what}`;
            return `${indent}${label}: ${rename(text)}\n${indent}  hint: ${hint}\n`;
          },
        );
        const roots = findings.filter(({ cause }) => cause === undefined).length;
        const rest = findings.length - roots;
        const problems =
          (roots === 0 ? "no problems" : counted(roots, "problem")) +
          (rest === 0 ? "" : ` with ${counted(rest, "consequence")}`) +
          (accepted.length === 0 ? "" : `, apart from ${accepted.length} accepted`);
        return `${lines.join("")}Checked ${counted(machinesChecked, "machine")} and found ${problems}.\n`;
      });
      if (findings.some(({ severity }) => severity === "error")) throw new Exit(1);
    });
  addAccept(doctor, context);
}

/** Replaces the later findings of each kind, and their consequences, with their number. */
export function shortened(findings: readonly Finding[]): Finding[] {
  const counts = new Map<string, number>();
  const hidden = new Set<string | undefined>();
  const shown = findings.filter(({ code, id = "", cause = "none" }) => {
    const count = hidden.has(cause) ? Infinity : (counts.get(code) ?? 0) + 1;
    if (count > LISTED_MAX) hidden.add(id);
    else counts.set(code, count);
    return count <= LISTED_MAX;
  });
  const more = findings.length - shown.length;
  if (more === 0) return shown;
  const what = `${counted(more, "more finding")} of the kinds above, or of their consequences`;
  const hint = "flotilla doctor -o json lists all";
  return [...shown, { severity: "warning", code: "more", where: "cluster", what, hint }];
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
