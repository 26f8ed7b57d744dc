import { discoverKeys } from "@flotilla/image/aci";
import { ACI_SCHEME, parseReference, repositoryName } from "@flotilla/image/reference";
import {
  createTransport,
  proxyFromEnvironment,
  systemCertificates,
} from "@flotilla/image/registry";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { prompt } from "../../input/prompt.js";
import type { Environment } from "../../options/global-options.js";
import { trustKeys } from "./policy.js";

/** Options of `trust add --discover`. */
export interface DiscoverOptions {
  readonly prefix: string;
  readonly fingerprint?: string;
  readonly allowHttp?: boolean;
}

/** `flotilla trust add --discover`. A key is trusted only if the user confirms or names it. */
export async function addDiscoveredKeys(
  context: Context,
  environment: Environment,
  { prefix, fingerprint, allowHttp = false }: DiscoverOptions,
): Promise<void> {
  const wanted = fingerprint?.replaceAll(" ", "").toLowerCase();
  if (wanted !== undefined && !/^(?:[0-9a-f]{40}|[0-9a-f]{64})$/.test(wanted)) {
    const hint = "gpg --fingerprint prints it";
    throw new CliError("--fingerprint takes all 40 or 64 hexadecimal digits", {
      hint,
      exitCode: 2,
    });
  }
  const bare = prefix.startsWith(ACI_SCHEME) ? prefix.slice(ACI_SCHEME.length) : prefix;
  // The added component lets a bare host have a port.
  const reference = parseReference(`${ACI_SCHEME}${bare.replace(/\/$/, "")}/x`);
  const name = repositoryName(reference).slice(0, -"/x".length);
  const transport = createTransport({
    proxy: proxyFromEnvironment(environment),
    ca: () => systemCertificates(environment),
  });
  const options = { transport, portOf: () => reference.port, allowsPlainHttp: () => allowHttp };
  const found = await discoverKeys(name, options).finally(() => transport.close());

  const accepted: string[] = [];
  for (const { fingerprint: offered, users, url, key } of found) {
    context.note([`Key ${offered} at ${url}`, ...users].join("\n  "));
    if (wanted === undefined ? await confirms(name) : offered === wanted) accepted.push(key);
  }
  if (accepted.length > 0) return trustKeys(context, ACI_SCHEME + name, accepted);
  if (wanted !== undefined) throw new CliError(`${name} offers no key ${wanted}`);
  throw new CliError("no key was confirmed", {
    hint: "compare a fingerprint with the publisher's, then confirm it on a terminal or give --fingerprint",
  });
}

async function confirms(name: string): Promise<boolean> {
  if (!process.stdin.isTTY) return false;
  const options = { echo: true, cancelled: "no key was trusted" };
  return /^y(?:es)?$/i.test((await prompt(`Trust it for ${name}? [y/N] `, options)).trim());
}
