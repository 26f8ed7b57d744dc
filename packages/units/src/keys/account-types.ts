import type { Word } from "../values/words.js";
import { BARE, listOf, place } from "./list-types.js";
import { arePlainNames, isPlainName } from "./plain-lists.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** A user or group, by name or number. A bad one makes systemd refuse the unit. */
export const accountName: ValueType<string> = {
  name: "user or group",
  empty: "reset",
  list: false,
  isPlain: isPlainName,
  read: (value, context) => account(value, context),
};

export const accountNames: ValueType<readonly string[]> = listOf("groups", account, {
  words: BARE,
  isPlain: arePlainNames,
});

function account(value: string, context: ValueContext, word?: Word): string | undefined {
  const at = word && place(word);
  const name = context.expand(value, { severity: "error", ...at });
  if (name === undefined) return undefined;
  if (!isAccount(name)) {
    const message = `${JSON.stringify(name)} is not a valid user or group name.`;
    return context.report({ message, severity: "error", ...at });
  }
  if (!isPortable(name)) {
    const message = `${JSON.stringify(name)} is not a portable user or group name: some programs reject it.`;
    const hint = "Use a letter or _, followed by up to 30 letters, digits, _ and -.";
    context.report({ code: "unusual-account", severity: "info", message, hint, ...at });
  }
  return name;
}

/**
 * systemd's relaxed rules: almost any name, or a number without leading zeros other than the 16-bit
 * or 32-bit -1.
 */
function isAccount(name: string): boolean {
  if (/^\d+$/.test(name)) {
    return /^(0|[1-9]\d*)$/.test(name) && name !== "65535" && Number(name) < 0xffff_ffff;
  }
  // biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is refused
  return !/[\x00-\x1f\x7f:/]|^\s|\s$|^\.{0,2}$|^-\d*$/.test(name);
}

/** systemd's strict rules, used for the users that it creates. It logs a notice for other names. */
function isPortable(name: string): boolean {
  return /^(?:\d+|[A-Za-z_][A-Za-z0-9_-]{0,30})$/.test(name.replace(/%[A-Za-z]/g, "x"));
}
