import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { ProviderSettings } from "@flotilla/client";
import { type Provider, ProviderError } from "@flotilla/cloud/providers";
import { messageOf } from "@flotilla/internal";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { Vault } from "../secrets/index.js";
import { currentVersion, referenceOf, valueId } from "../secrets/index.js";
import type { Pool } from "./record-helpers.js";

/** A call of a provider is aborted after this many milliseconds. */
export const PROVIDER_CALL_MS = 60_000;

interface ProviderInput {
  readonly settings: ProviderSettings;
  readonly credentials: string | undefined;
}

/** Each provider is loaded when a pool first needs it. Opening one checks its settings' syntax. */
const PROVIDERS: Readonly<Record<string, (input: ProviderInput) => Promise<Provider>>> = {
  async local({ settings }) {
    const { createLocalProvider } = await import("@flotilla/cloud/local");
    const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
    const flotillad = [process.execPath, join(root, "bin/flotillad.js")];
    return createLocalProvider({ settings, flotillad, path: process.env["PATH"] ?? "" });
  },
  async openstack({ settings, credentials }) {
    if (credentials === undefined) {
      throw new ProviderError("invalid", "the provider openstack needs credentials");
    }
    const { createOpenStackProvider } = await import("@flotilla/cloud/openstack");
    return createOpenStackProvider({ settings, credentials });
  },
};

/** Opens a provider by name. Throws `invalid`. */
export async function createProvider(name: string, input: ProviderInput): Promise<Provider> {
  if (Object.hasOwn(PROVIDERS, name)) return await PROVIDERS[name]!(input);
  throw new ProviderError("invalid", `there is no provider ${JSON.stringify(name)}`, {
    hint: `providers: ${Object.keys(PROVIDERS).join(", ")}`,
  });
}

/** Opens a pool's provider with the current version of its credentials. */
export async function openProvider(pool: Pool, view: ClusterView, vault: Vault): Promise<Provider> {
  const credentials = await readCredentials(pool, view, vault);
  return createProvider(pool.provider, { settings: pool.settings, credentials });
}

/** Returns the current version of a pool's credentials, if it has any. Throws ProviderError. */
export async function readCredentials(
  { secret }: Pool,
  view: ClusterView,
  vault: Vault,
): Promise<string | undefined> {
  if (secret === undefined) return undefined;
  const reference = referenceOf("secret", secret);
  const id = valueId(reference, currentVersion(view, reference) ?? "");
  const value = await vault.read(id).catch((cause: unknown) => {
    const message = `cannot read the secret ${secret}: ${messageOf(cause)}`;
    const hint =
      "store the credentials again with flotilla pool create --replace and its --os-cloud or OS_* variables";
    throw new ProviderError("authentication", message, { hint, cause });
  });
  return Buffer.from(value).toString("utf8");
}
