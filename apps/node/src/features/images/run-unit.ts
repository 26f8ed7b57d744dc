import type { PostRun } from "@flotilla/client";
import { oneOffSections } from "@flotilla/internal/compose";
import { NodeError } from "../../errors.js";

/** Quotes one word so that a unit file passes it on unchanged. */
function quote(word: string): string {
  if (word.includes("\0")) throw new NodeError("bad-request", "an argument contains a NUL byte");
  const escaped = word
    .replaceAll(/["\\]/g, "\\$&")
    .replaceAll(/[%$]/g, "$&$&")
    .replaceAll(/[^ -~\u00a0-\ud7ff\u{10000}-\u{10ffff}]/gu, (character) => {
      return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
    });
  return `"${escaped}"`;
}

/** Writes the value of a key that takes no quotes. */
function plain(option: string, value: string): string {
  return checked(option, value).replaceAll("%", "%%");
}

/** Returns a value if a line can hold it without quotes. Otherwise throws NodeError `bad-request`. */
function checked(option: string, value: string): string {
  if (!/\p{Cc}|^\s|[\s\\]$|^$/u.test(value)) return value;
  throw new NodeError("bad-request", `invalid ${option}: ${JSON.stringify(value)}`);
}

/** Returns the unit file of a one-off container. `image` is a valid reference. */
export function runUnitFile(image: string, run: PostRun): string {
  const { command = [], entrypoint, environment = {}, user, workingDirectory } = run;
  const lines = [
    "[Container]",
    `Image=${image}`,
    "Pull=never",
    // As PID 1, most commands ignore SIGTERM.
    "StopTimeout=2",
  ];
  if (run.network !== undefined) lines.push(`Network=${plain("network", run.network)}`);
  for (const port of run.publish ?? []) lines.push(`PublishPort=${plain("port", port)}`);
  if (entrypoint !== undefined) {
    const json = JSON.stringify(entrypoint === "" ? [] : [entrypoint]);
    lines.push(`Entrypoint=${json.replaceAll(/[%$]/g, "$&$&")}`);
  }
  if (command.length > 0) lines.push(`Exec=${command.map(quote).join(" ")}`);
  for (const [name, value] of Object.entries(environment)) {
    if (name === "" || name.includes("=")) {
      throw new NodeError("bad-request", `invalid variable name ${JSON.stringify(name)}`);
    }
    lines.push(`Environment=${quote(`${name}=${value}`)}`);
  }
  if (user !== undefined) lines.push(`User=${plain("user", user)}`);
  if (workingDirectory !== undefined) {
    lines.push(`WorkingDir=${plain("working directory", workingDirectory)}`);
  }

  const sections = oneOffSections({
    origin: { command: "run" },
    runsOnce: true,
    hasImageVolumes: false,
    volumes: (run.volumes ?? []).map((volume) => checked("volume", volume)),
    machine: run.machine === undefined ? undefined : checked("machine", run.machine),
  });
  return `${lines.join("\n")}\n\n${sections}`;
}
