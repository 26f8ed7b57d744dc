// Generates options.md and findings.md in docs/reference. `npm run docs` updates them.
import { FINDING_CODES } from "@flotilla/client/internal";
import { Command, type Option } from "commander";
import { expect, it, vi } from "vitest";
import { OPTIONS } from "../src/config/options.js";
import { parseArguments } from "../src/daemon/arguments.js";

const escaped = (text: string): string => text.replaceAll(/[\\*<|]/g, "\\$&");

/** The options that the help of a command line shows. */
function optionsOf(...argv: string[]): Option[] {
  const parse = vi.spyOn(Command.prototype, "parse");
  parseArguments(argv);
  const command = parse.mock.contexts.at(-1) as Command;
  parse.mockRestore();
  return command.options.filter(({ hidden }) => !hidden);
}

function list(options: readonly Option[]): string {
  return options
    .map(({ flags, description }) => `- \`${flags}\`: ${escaped(description)}`)
    .join("\n");
}

const settings = Object.entries(OPTIONS).map(
  ([name, { default: value, help }]) => `- \`--${name}${value && `=${value}`}\`: ${escaped(help)}`,
);

const page = () => `# \`flotillad\` options

<!-- Generated from the help texts by \`npm run docs\`. Do not edit. -->

[The daemon](daemon.md) explains configuration files, precedence and signals.

## flotillad init

${list(optionsOf("init"))}

## flotillad join TOKEN

${list(optionsOf("join", "TOKEN"))}

Both commands also [accept and save most settings](../start/install.md#without-ssh).

## flotillad check

${list(optionsOf("check"))}

## flotillad uninstall

${list(optionsOf("uninstall"))}

## flotillad

${list(optionsOf().filter((option) => !(option.name() in OPTIONS)))}

## Settings

Each setting is a flag (\`--data-dir\`), an environment variable (\`FLOTILLA_DATA_DIR\`) and a key of the configuration file
(\`"data-dir"\`). The values shown are the defaults of a plain \`flotillad\`. \`init\` and \`join\` choose their own name, addresses and
certificates, and turn \`--network\` on.

${settings.join("\n")}
`;

it("docs/reference/options.md matches the help texts; if not, run `npm run docs`", async () => {
  await expect(page()).toMatchFileSnapshot("../../../docs/reference/options.md");
});

const areas = Object.entries(FINDING_CODES).map(([area, codes]) => {
  const rows = Object.entries(codes).map(([code, meaning]) => `| \`${code}\` | ${meaning} |`);
  return [`## ${area}`, "", "| Code | Problem |", "| --- | --- |", ...rows].join("\n");
});

const findingsPage = `# Findings

<!-- Generated from packages/client/src/doctor/codes.ts by \`npm run docs\`. Do not edit. -->

These are the problems that [\`flotilla doctor\`](../clusters/troubleshoot.md) and [alerts](../clusters/monitor.md#get-alerts) report. Each finding has a hint.

Programs get the findings from \`flotilla doctor -o json\`, \`GET /flotilla/v1/doctor\` (role \`read\`) or
\`client.doctor()\`. Match on \`code\` and \`where\`: the texts in \`what\` and \`hint\` may change. A finding keeps
its \`id\` while the problem lasts, and a consequence has the \`id\` of its cause in \`cause\`.

${areas.join("\n\n")}
`;

it("docs/reference/findings.md lists each code; if not, run `npm run docs`", async () => {
  await expect(findingsPage).toMatchFileSnapshot("../../../docs/reference/findings.md");
});
