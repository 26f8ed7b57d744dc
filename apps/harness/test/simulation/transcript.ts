// Prints a run as a shell script for a real cluster.
import type { Command } from "./command.js";

/** The script asks for each fault, unless the environment names a file that defines these functions. */
const PRELUDE = `#!/bin/bash
# Run this in an empty directory. FAULTS may name a file that redefines the functions below.
ask() { read -rp "$*, then press Enter: " </dev/tty; }
power_off() { ask "Cut the power of $1"; }
power_on() { ask "Start $1"; }
restart_daemon() { ask "Run systemctl restart flotillad on $1"; }
fill_disk() { ask "Fill the disk of $1 until $2 MiB are free"; }
free_disk() { ask "Free the disk of $1 again"; }
skip_hours() { ask "Let $1 hours pass"; }
publish() { docker build -t "$1" - && docker push "$1"; }
[ -z "$FAULTS" ] || . "$FAULTS"
`;
const OUTPUT_LINES = 6;

const commented = (text: string) => text.trimEnd().replace(/^/gm, "# ");
const quoted = (text: string) => `'${text.replaceAll("'", "'\\''")}'`;

export class Transcript {
  /** A command's entry is a function, because its result is known only later. */
  readonly #entries: (string | (() => string))[] = [];

  shell(line: string): void {
    this.#entries.push(line);
  }

  comment(text: string): void {
    this.#entries.push(commented(text));
  }

  waitForCommands(): void {
    this.shell("wait");
  }

  publish(tag: string, dockerfile: string): void {
    this.shell(`publish ${tag} <<'EOF'\n${dockerfile}EOF`);
  }

  /** An edit that keeps the number of lines shows only those that change. */
  file(path: string, content: string, before: string): void {
    const [lines, earlier] = [content.split("\n"), before.split("\n")];
    if (lines.length !== earlier.length) {
      const directory =
        before === "" && path.includes("/") ? `mkdir -p ${path.replace(/\/[^/]*$/, "")}; ` : "";
      this.shell(`${directory}cat >${path} <<'EOF'\n${content}EOF`);
      return;
    }
    for (const [index, line] of lines.entries()) {
      if (line !== earlier[index]) this.shell(`sed -i ${quoted(`${index + 1}c\\${line}`)} ${path}`);
    }
  }

  /** The caller sets `backgroundSeconds` if it continues while the command runs. */
  command(command: Command): { backgroundSeconds?: number } {
    const entry = {};
    this.#entries.push(() => {
      const { directory, line, output, process } = command;
      const suffix = entry.backgroundSeconds ? ` & sleep ${entry.backgroundSeconds}` : "";
      const last = output.trimEnd().split("\n").slice(-OUTPUT_LINES);
      const result = [...last, `exit status ${process.exitCode ?? "unknown"}`].join("\n");
      return `(cd ${directory} && ${line})${suffix}\n${commented(result.replace(/^/gm, "  "))}`;
    });
    return entry;
  }

  toString(): string {
    const texts = this.#entries.map((entry) => (typeof entry === "string" ? entry : entry()));
    return `${PRELUDE}\n${texts.join("\n")}\n`;
  }
}
