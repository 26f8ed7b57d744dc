import type { ValueType } from "./value-type.js";

const ENTRY = /^([A-Za-z_][\w.-]{0,63})=(.*)$/s;

/** ServiceConfig=NAME=VALUE in [X-Flotilla]. The value is the rest of the line, quotes included. */
export const serviceConfigEntries: ValueType<readonly (readonly [string, string])[]> = {
  name: "NAME=VALUE",
  empty: "reset",
  list: true,
  read(value, context) {
    const text = context.expand(value, { severity: "error" });
    if (text === undefined) return undefined;
    const [, name, content = ""] = ENTRY.exec(text) ?? [];
    if (name !== undefined) return [[name, content]];
    const message = "ServiceConfig= needs NAME=VALUE.";
    const hint = "A name has at most 64 letters, digits, dots, dashes and underscores.";
    return context.report({ message, hint, severity: "error" });
  },
};
