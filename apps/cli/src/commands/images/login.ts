import { text } from "node:stream/consumers";
import { DOCKER_HUB, parseServer } from "@flotilla/image/reference";
import type { Context } from "../../context.js";
import { CliError } from "../../errors.js";
import { prompt } from "./prompt.js";

/** Options of `image login`. */
export interface LoginOptions {
  readonly username?: string;
  readonly password?: string;
  readonly passwordStdin?: boolean;
}

/** `flotilla image login`. */
export async function login(
  { api, output, warn }: Context,
  server: string | undefined,
  options: LoginOptions,
): Promise<void> {
  const registry = parseServer(server ?? DOCKER_HUB);
  if (options.password !== undefined) {
    if (options.passwordStdin) throw usage("--password and --password-stdin exclude each other");
    warn("warning: other users can see --password; use --password-stdin");
  }
  if (options.passwordStdin && options.username === undefined) {
    throw usage("--password-stdin needs --username");
  }
  const username = options.username ?? (await ask("Username: ", { echo: true }));
  const password = options.passwordStdin
    ? (await text(process.stdin)).replace(/^\ufeff|\r?\n$/g, "")
    : (options.password ?? (await ask("Password: ", { echo: false })));
  if (username === "" || password === "") throw usage("the username or password is empty");
  await api.images.login(registry, { username, password });
  await output.show({ registry, result: "stored" }, () => `Logged the cluster in to ${registry}\n`);
}

/** `flotilla image logout`. */
export async function logout({ api, output }: Context, server: string | undefined): Promise<void> {
  const registry = parseServer(server ?? DOCKER_HUB);
  await api.images.logout(registry);
  await output.show(
    { registry, result: "removed" },
    () => `Removed the cluster's login for ${registry}\n`,
  );
}

function usage(message: string): CliError {
  const hint = "flotilla image login --username NAME --password-stdin REGISTRY";
  return new CliError(message, { hint, exitCode: 2 });
}

function ask(label: string, { echo }: { readonly echo: boolean }): Promise<string> {
  if (!process.stdin.isTTY) throw usage("cannot ask for the login without a terminal");
  return prompt(label, { echo, cancelled: "login cancelled" });
}
