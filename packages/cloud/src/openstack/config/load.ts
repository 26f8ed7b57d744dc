import { type Credentials, isServiceUrl, type ServiceType } from "../credentials.js";
import { readCloud } from "./clouds.js";
import type { Places } from "./files.js";
import { type Missing, readLogin } from "./login.js";
import { environmentOptions, invalid, type Option, type Options } from "./options.js";
import { readTls } from "./tls.js";

/** The variables that complete an entry of `clouds.yaml`, which often has no password. */
const COMPLETING = ["password", "application_credential_secret", "cacert"];

/** The options of {@link loadOpenStackCredentials}. */
export interface LoadOptions extends Places {
  /** An entry of `clouds.yaml`. Default: `OS_CLOUD`. */
  readonly cloud?: string | undefined;
  /** Default: `OS_REGION_NAME`, then the entry's region. */
  readonly region?: string | undefined;
}

/**
 * Reads credentials from `clouds.yaml` or from `OS_*` variables, and contacts no server. The result
 * is a secret for `createOpenStackProvider`, and refers to no local file. Rejects with `invalid`.
 */
export async function loadOpenStackCredentials(options: LoadOptions): Promise<string> {
  const { settings, missing } = await readSettings(options);
  const authUrl = settings.get("auth_url");
  if (authUrl === undefined) throw missing("auth_url");
  const service = (type: ServiceType) => {
    const override = settings.get(`${type}_endpoint_override`);
    return {
      interface: interfaceOf(settings.get(`${type}_interface`) ?? settings.get("interface")),
      url: override && urlOf(override),
    };
  };
  const credentials: Credentials = {
    authUrl: identityUrlOf(authUrl),
    login: readLogin(settings, missing),
    region: settings.get("region_name")?.value,
    services: { compute: service("compute"), image: service("image"), network: service("network") },
    tls: await readTls(settings, options),
  };
  return JSON.stringify(credentials);
}

async function readSettings(
  options: LoadOptions,
): Promise<{ settings: Options; missing: Missing }> {
  const variables = new Map(environmentOptions(options.environment));
  const cloud = options.cloud ?? variables.get("cloud")?.value;
  const given = options.region ? { value: options.region, origin: "the region" } : undefined;
  if (cloud === undefined && variables.has("auth_url")) {
    const variable = (name: string) => `OS_${name.toUpperCase()}`;
    return {
      settings: given ? variables.set("region_name", given) : variables,
      missing: (...names) => invalid(`${names.map(variable).join(" or ")} is not set`),
    };
  }

  // Variables from an openrc file belong to its cloud. Its password must not go to another one.
  if (variables.has("auth_url")) variables.clear();
  const entry = await readCloud({ cloud, region: given ?? variables.get("region_name") }, options);
  const completing = [...variables].filter(([name]) => COMPLETING.includes(name));
  return {
    settings: new Map([...completing, ...entry.options]),
    missing: (...names) =>
      invalid(
        `${entry.origin} has no ${names.map((name) => `auth.${name}`).join(" or ")}`,
        "add it to clouds.yaml or secure.yaml",
      ),
  };
}

function urlOf({ value, origin }: Option): string {
  if (isServiceUrl(value.trim())) return value.trim().replace(/\/+$/, "");
  throw invalid(`${origin} must be an HTTP or HTTPS URL without a user name or query`);
}

function identityUrlOf(option: Option): string {
  const url = urlOf(option);
  if (url.endsWith("/v2.0")) {
    throw invalid(`${option.origin}: Identity API v2 is not supported`, "end the URL with /v3");
  }
  return `${url.replace(/\/v3(\/auth\/tokens)?$/, "")}/v3`;
}

function interfaceOf(option: Option | undefined): string {
  if (option === undefined) return "public";
  const name = /^(public|internal|admin)(URL)?$/i.exec(option.value)?.[1];
  if (name === undefined) throw invalid(`${option.origin} must be public, internal or admin`);
  return name.toLowerCase();
}
