import { readFile } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { requested } from "@flotilla/client/internal";
import { DOCKER_HUB, parseServer } from "@flotilla/image/reference";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { prompt } from "../input/prompt.js";
import { userText } from "../user-text.js";

/** Options of `image login`. */
export interface LoginOptions {
  readonly username?: string;
  readonly password?: string;
  readonly passwordStdin?: boolean;
  readonly registryCa?: string;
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
    warn(requested("warning: other users can see --password; use --password-stdin"));
  }
  if (options.passwordStdin && options.username === undefined) {
    throw usage("--password-stdin needs --username");
  }
  if (options.registryCa !== undefined) {
    // The cluster needs the CA to check the login.
    await api.images.trustCa(registry, { certificates: await readCa(options.registryCa) });
    const stored = `Stored the CA of ${registry}\n`;
    if (options.username === undefined && options.password === undefined) {
      return output.show({ registry, result: "stored" }, () => stored);
    }
    await output.say(stored);
  }
  const username = options.username ?? (await ask("Username: ", { echo: true }));
  const password = options.passwordStdin
    ? userText(await buffer(process.stdin), "the password").replace(/\r?\n$/, "")
    : (options.password ?? (await ask("Password: ", { echo: false })));
  if (username === "" || password === "") throw usage("the username or password is empty");
  await api.images.login(registry, { username, password });
  await output.show({ registry, result: "stored" }, () => `Logged in to ${registry}\n`);
}

/** `flotilla image logout`. */
export async function logout({ api, output }: Context, server: string | undefined): Promise<void> {
  const registry = parseServer(server ?? DOCKER_HUB);
  await api.images.logout(registry);
  await output.show({ registry, result: "removed" }, () => `Removed the login for ${registry}\n`);
}

/** Returns only the file's certificates, so that a private key in it is never sent. */
async function readCa(path: string): Promise<string> {
  const content = await readFile(path, "utf8").catch((error: unknown) => {
    throw new CliError(`cannot read the CA file ${path}: ${messageOf(error)}`);
  });
  return (await import("@flotilla/image/internal/registry")).parseCertificates(content, path);
}

function usage(message: string): CliError {
  const hint = "flotilla image login --username NAME --password-stdin REGISTRY";
  return new CliError(message, { hint, exitCode: 2 });
}

function ask(label: string, { echo }: { readonly echo: boolean }): Promise<string> {
  if (!process.stdin.isTTY) throw usage("cannot ask for the login without a terminal");
  return prompt(label, { echo, cancelled: "login cancelled" });
}
