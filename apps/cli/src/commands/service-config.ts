import { setTimeout as sleep } from "node:timers/promises";
import { ClientError } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { Command } from "commander";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { formatOption } from "../output/format-option.js";

type Settings = Readonly<Record<string, string>>;

const POLL_MS = 500;

/** `flotilla service-config`: the settings that a service publishes. */
export function addServiceConfig(program: Command, context: (command: Command) => Context): void {
  program
    .command("service-config <service> [name]")
    .description("print the settings that a service publishes, or the value of one")
    .option("-w, --watch", "wait for the settings, and print them again after each change", false)
    .addOption(formatOption())
    .action((service: string, name: string | undefined, { watch }, command: Command) =>
      (watch ? follow : print)(context(command), service, name),
    );
}

async function print({ api, output }: Context, service: string, name?: string): Promise<void> {
  const settings = await read(api, service, name);
  if (settings !== undefined) return output.show(settings, (all) => textOf(all, name));
  const what = name === undefined ? "any settings" : `the setting ${name}`;
  throw new CliError(`service "${service}" does not publish ${what}`, {
    hint: "add ServiceConfig=NAME=VALUE to [X-Flotilla] of its unit",
  });
}

async function follow(
  { api, output, warn }: Context,
  service: string,
  name?: string,
): Promise<void> {
  let last: string | undefined;
  let state: "new" | "connected" | "disconnected" = "new";
  for (; ; await sleep(POLL_MS)) {
    let settings: Settings | undefined;
    try {
      settings = await read(api, service, name);
    } catch (error) {
      if (!ClientError.is(error)) throw error;
      if (error.code !== "not-found") {
        // Once it has worked, the watch outlasts an outage.
        if (state === "new") throw error;
        if (state === "connected") warn(harmless(`WARNING: ${error.message}; retrying`));
        state = "disconnected";
        continue;
      }
    }
    state = "connected";
    if (settings === undefined || JSON.stringify(settings) === last) continue;
    const gap = last !== undefined && name === undefined ? "\n" : "";
    last = JSON.stringify(settings);
    await output.next(settings, (all) => `${gap}${textOf(all, name)}`);
  }
}

/** The settings are those of the first endpoint that has any. */
async function read(
  api: Context["api"],
  service: string,
  name?: string,
): Promise<Settings | undefined> {
  const { endpoints } = await api.service(service);
  const all = Object.entries(endpoints.find(({ config }) => config)?.config ?? {});
  const chosen = all.filter(([key]) => name === undefined || key === name);
  return chosen.length === 0 ? undefined : Object.fromEntries(chosen);
}

function textOf(settings: Settings, name: string | undefined): string {
  const lines = Object.entries(settings).map(([key, value]) => (name ? value : `${key}=${value}`));
  return `${lines.join("\n")}\n`;
}
