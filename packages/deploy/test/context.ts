import { Consent } from "@flotilla/client/internal";

/** Returns a context on a stand-in for the client. `printed` has its notes and warnings, as the command words them. */
export function contextOf(api: object) {
  const printed: string[] = [];
  const defaults = { machines: async () => [], projects: { list: async () => [] } };
  const context = printingContext({ ...defaults, ...api }, (line) => printed.push(line));
  return { context, printed };
}

export function printingContext(api: object, print: (line: string) => void) {
  function printWithHint(text: string, hint?: string): void {
    print(text);
    if (hint !== undefined) print(`  hint: ${hint}`);
  }
  return {
    api,
    consent: new Consent(),
    warn: ({ code, message, hint }) =>
      printWithHint(code === "unit-file" ? message : `warning: ${message}`, hint),
    report({ type, message, hint, transfer }) {
      if (type === "note") printWithHint(`note: ${message}`, hint);
      if (type === "transfer-started" && transfer.hasContent) {
        print(`Copying ${transfer.path} to volume ${transfer.volume}`);
      }
    },
  };
}

/** Formats an error as the command does. */
export function errorText({ message, details = [], hint }): string {
  const more = [...details, ...(hint === undefined ? [] : [`hint: ${hint}`])];
  return [`flotilla: ${message}`, ...more.map((line) => `  ${line}`)].join("\n");
}
