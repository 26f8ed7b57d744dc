import { randomUUID } from "node:crypto";
import { OpenStackStandIn, type Tenant } from "@flotilla/test-support/openstack";
import { onTestFinished } from "vitest";
import {
  createOpenStackProvider,
  type LoadOptions,
  loadOpenStackCredentials,
  type OpenStackOptions,
} from "../../src/openstack/index.js";
import { type Provider, ProviderError, type ServerRequest } from "../../src/providers/index.js";
import { scratch, TOKEN } from "../support.js";

export const OWNER = { cluster: "c1", pool: "web" };
export const SETTINGS = { image: "flotilla", flavor: "m1.medium" };
export const CREATE = /^POST \/compute\/v2.1\/servers$/;
export const LIST = /^GET \/compute\/v2.1\/servers\/detail/;
export const LOGIN = /^POST \/identity\/v3\/auth\/tokens$/;

type Variables = Record<string, string | undefined>;

export function request(name = "web-1"): ServerRequest {
  const userData = `#cloud-config\nflotilla:\n  join_token: ${TOKEN}\n`;
  return { name, tags: { ...OWNER, request: randomUUID() }, userData };
}

/** Loads credentials in a directory with these files, and sees no other configuration. */
export function load(
  environment: Variables,
  files: Record<string, string> = {},
  options: Partial<LoadOptions> = {},
): Promise<string> {
  const directory = scratch(files);
  return loadOpenStackCredentials({
    environment: { HOME: `${directory}/home`, ...environment },
    directory,
    systemDirectory: `${directory}/etc`,
    ...options,
  });
}

export function variablesOf(cloud: OpenStackStandIn, tenant: Tenant): Variables {
  const { name, password } = tenant;
  return {
    OS_AUTH_URL: cloud.authUrl,
    OS_USERNAME: name,
    OS_PROJECT_NAME: name,
    OS_PASSWORD: password,
  };
}

/** Starts a stand-in with one tenant. */
export async function startCloud(options: Parameters<typeof OpenStackStandIn.start>[0] = {}) {
  const cloud = await OpenStackStandIn.start(options);
  onTestFinished(() => cloud[Symbol.asyncDispose]());
  const tenant = cloud.identity.addTenant("blue");
  const connect = async (
    overrides: Partial<OpenStackOptions> = {},
    variables: Variables = {},
  ): Promise<Provider> => {
    const credentials = await load({ ...variablesOf(cloud, tenant), ...variables });
    return createOpenStackProvider({ settings: SETTINGS, credentials, ...overrides });
  };
  const count = (pattern: RegExp) => cloud.requests.filter((line) => pattern.test(line)).length;
  return { cloud, tenant, connect, count, provider: await connect() };
}

/** The `ProviderError` with which a call rejects. */
export async function failureOf(call: Promise<unknown>): Promise<ProviderError> {
  const error = await call.then(
    () => new Error("the call succeeded"),
    (reason) => reason,
  );
  if (ProviderError.is(error)) return error;
  throw error;
}
