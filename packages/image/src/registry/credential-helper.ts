import { execFile } from "node:child_process";
import { ImageError } from "../errors.js";
import type { RegistryCredentials } from "./credentials.js";
import { printable } from "./response.js";

/** The user name with which a helper marks an identity token. */
const TOKEN_USER = "<token>";
/** A helper may wait for the user to unlock a keychain. */
const HELPER_TIMEOUT_MS = 120_000;

/** A `docker-credential-NAME` program and the environment in which it runs. */
export interface CredentialHelper {
  readonly name: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/** Runs the helper. Returns its output, or undefined if it has no entry for the server. */
function run(helper: CredentialHelper, action: string, input: string): Promise<string | undefined> {
  const program = `docker-credential-${helper.name}`;
  return new Promise((resolve, reject) => {
    const fail = (reason: string, hint?: string) => {
      const message = `credential helper ${printable(program)} ${reason}`;
      reject(new ImageError("invalid-config", message, { hint }));
    };
    if (!/^[\w.+-]+$/.test(helper.name)) return fail("has an invalid name");
    const options = { env: helper.environment, timeout: HELPER_TIMEOUT_MS };
    const child = execFile(program, [action], options, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      if (error.code === "ENOENT") {
        return fail("is not in PATH", "install it, or remove it from Docker's config.json");
      }
      if (error.killed) return fail(`did not answer within ${HELPER_TIMEOUT_MS / 1000} s`);
      if (action !== "store" && /credentials not found/i.test(stdout + stderr)) {
        return resolve(undefined);
      }
      fail(`failed: ${printable(stdout + stderr) || `exit code ${error.code}`}`);
    });
    child.stdin?.on("error", () => {}).end(input);
  });
}

/** Reads a server's credentials from a helper. */
export async function getFromHelper(
  helper: CredentialHelper,
  server: string,
): Promise<RegistryCredentials | undefined> {
  const output = await run(helper, "get", server);
  if (output === undefined) return undefined;
  try {
    const { Username: username = "", Secret: secret = "" } = JSON.parse(output);
    if (typeof username === "string" && typeof secret === "string") {
      if (secret === "") return undefined;
      return username === TOKEN_USER ? { identityToken: secret } : { username, password: secret };
    }
  } catch {
    // Reported below without the parser's message, which would quote the secret.
  }
  throw new ImageError(
    "invalid-config",
    `credential helper docker-credential-${helper.name} did not print JSON with Username and Secret`,
  );
}

/** Saves a server's credentials in a helper. */
export async function storeInHelper(
  helper: CredentialHelper,
  server: string,
  credentials: Exclude<RegistryCredentials, { registryToken: string }>,
): Promise<void> {
  const entry =
    "identityToken" in credentials
      ? { Username: TOKEN_USER, Secret: credentials.identityToken }
      : { Username: credentials.username, Secret: credentials.password };
  await run(helper, "store", JSON.stringify({ ServerURL: server, ...entry }));
}

/** Removes a server's credentials from a helper. Returns false if it had none. */
export async function eraseFromHelper(helper: CredentialHelper, server: string): Promise<boolean> {
  return (await run(helper, "erase", server)) !== undefined;
}
