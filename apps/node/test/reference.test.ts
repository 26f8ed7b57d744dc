// Generates docs/reference/options.md. `npm run docs` updates the page.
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

Both commands also [accept and save most settings](../guides/cluster.md#options-of-init-and-join).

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
