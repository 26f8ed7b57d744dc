import type { Data } from "../document/node.js";
import { ComposeError } from "../errors.js";

const PROPAGATION = /^r?(private|shared|slave)$/;
const KNOWN = /^(ro|rw|nocopy|z|Z|cached|delegated|consistent|r?(private|shared|slave))$/;

/** Expands `[SOURCE:]TARGET[:OPTIONS]` to long syntax. */
export function parseMount(text: string, warn: (message: string) => void): Data {
  const parts: string[] = [];
  for (const part of text.split(":")) {
    // As in Docker Compose on every platform, a single letter is a Windows drive.
    if (/^\p{L}$/u.test(parts.at(-1) ?? "")) parts.push(`${parts.pop()}:${part}`);
    else parts.push(part);
  }
  if (parts.includes("") || parts.length > 3) {
    const reason = parts.length > 3 ? "it has too many colons" : "a part is empty";
    throw new ComposeError("invalid-value", `invalid volume ${JSON.stringify(text)}: ${reason}`, {
      hint: "write [SOURCE:]TARGET[:OPTIONS], and check that its variables are set",
    });
  }
  if (text.length <= 2) return { type: "volume", target: text };
  if (parts.length === 1 && text[1] === ":") {
    warn(`"${text}" is read as a path on drive ${text[0]}:; give the volume a longer name`);
  }
  const [source, target, flags] = parts.length === 1 ? [undefined, ...parts] : parts;
  const options = flags?.split(",") ?? [];
  for (const option of options) {
    if (!KNOWN.test(option)) warn(`the unknown volume option "${option}" is ignored`);
  }
  const isBind = /^([./~]|\\\\|\p{L}:)/u.test(source ?? "");
  const selinux = options.findLast((option) => option === "z" || option === "Z");
  const propagation = options.findLast((option) => PROPAGATION.test(option));
  const nocopy = options.includes("nocopy") || undefined;
  return {
    type: isBind ? "bind" : "volume",
    source,
    target,
    read_only: options.findLast((option) => option === "ro" || option === "rw") === "ro",
    bind: isBind || selinux || propagation ? { selinux, propagation } : undefined,
    volume: !isBind || nocopy ? { nocopy } : undefined,
  };
}
