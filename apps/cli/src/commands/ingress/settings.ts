import type { IngressSettings } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { readAddressRange } from "@flotilla/units/internal";
import { type Command, Option } from "commander";
import { requireKeptSettings } from "../../cluster/kept-settings.js";
import type { Context, ContextOf } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { withFormat } from "../../output/format-option.js";

interface SettingsFlags {
  readonly trustedProxies?: string[];
  readonly proxyProtocol?: "on" | "off";
  readonly accessLog?: "on" | "off";
}

/** Returns an option whose value is `on` or `off`. */
export function switchOption(name: string, description: string): Option {
  return new Option(`${name} <state>`, description).choices(["on", "off"]);
}

/** Collects the values of a repeatable option. Each may be a list, or empty. */
export function collectList(value: string, previous: readonly string[] = []): string[] {
  return [...previous, ...value.split(/[\s,]+/).filter((one) => one !== "")];
}

/** Adds `flotilla ingress settings`. */
export function addSettings(ingress: Command, context: ContextOf): void {
  withFormat(ingress.command("settings"))
    .description("show or change the settings of all proxies")
    .option(
      "--trusted-proxies <ranges>",
      "comma-separated CIDR ranges of the proxies in front of the cluster; empty removes them",
      collectList,
    )
    .addOption(switchOption("--proxy-protocol", "accept the PROXY protocol from trusted proxies"))
    .addOption(switchOption("--access-log", "log requests, and count them in /metrics"))
    .action((flags: SettingsFlags, command: Command) => settings(context(command), flags));
}

async function settings({ api, output, warn }: Context, flags: SettingsFlags): Promise<void> {
  const { trustedProxies, proxyProtocol, accessLog } = flags;
  const read = async (): Promise<IngressSettings> => {
    const { settings: stored } = await api.ingress.info();
    if (stored !== undefined) return stored;
    const { name, project } = await api.membership.whoami();
    const cause = `${name} is limited to project ${project}`;
    throw new CliError(`cannot read the settings of ingress: ${cause}`, {
      hint: "use a credential without a project",
    });
  };
  const invalid = trustedProxies?.find((range) => readAddressRange(range) === undefined);
  if (invalid !== undefined) {
    const message = `--trusted-proxies: "${invalid}" is neither an IP address nor a CIDR range`;
    throw new CliError(message, { hint: "write ranges such as 10.0.0.0/8", exitCode: 2 });
  }
  if ((trustedProxies ?? proxyProtocol ?? accessLog) !== undefined) {
    const stored = await read();
    await requireKeptSettings(api, () => Object.keys(stored).length > 0);
    await api.ingress.setSettings({
      ...(trustedProxies && { trustedProxies }),
      ...(proxyProtocol && { proxyProtocol: proxyProtocol === "on" }),
      ...(accessLog && { accessLog: accessLog === "on" }),
    });
  }
  const current = await read();
  await output.show(current, () =>
    [
      `Trusted proxies: ${current.trustedProxies?.join(", ") || "none"}\n`,
      `PROXY protocol:  ${current.proxyProtocol ? "on" : "off"}\n`,
      `Access log:      ${current.accessLog === false ? "off" : "on"}\n`,
    ].join(""),
  );
  if (proxyProtocol !== "on") return;
  for (const { code, where, what, hint } of (await api.doctor()).findings) {
    if (code === "ingress-caddy-too-old") warn(harmless(`${where}: ${what}; ${hint}`));
  }
}
