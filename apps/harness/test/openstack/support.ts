import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { OpenStackStandIn } from "@flotilla/test-support/openstack";
import { afterAll, beforeAll } from "vitest";
import { Keystone } from "./keystone.js";
import { UNPACKED } from "./nova.js";

/** Whether install.sh has run. Its last step unpacks Nova. */
export const hasOpenStack: boolean = existsSync(UNPACKED) && existsSync("/usr/bin/keystone-manage");

/** Starting Keystone or Nova takes minutes on a busy machine. */
export const LONG_MS = 1_200_000;

/** The services that the tests of one file share. */
export interface Cloud {
  directory: string;
  keystone: Keystone;
  standIn: OpenStackStandIn;
}

/** Starts a real Keystone, whose catalog has the stand-in as `RegionOne`. */
export function useCloud(): Cloud {
  const cloud = {} as Cloud;
  beforeAll(async () => {
    cloud.directory = mkdtempSync(join(tmpdir(), "flotilla-openstack-"));
    cloud.keystone = await Keystone.start(cloud.directory);
    cloud.standIn = await OpenStackStandIn.start({ keystone: cloud.keystone.url });
    await cloud.keystone.register("RegionOne", servicesOf(cloud.standIn));
  }, LONG_MS);
  afterAll(async () => {
    await cloud.standIn?.[Symbol.asyncDispose]();
    await cloud.keystone?.[Symbol.asyncDispose]();
    if (process.env["KEEP"]) console.log(`kept ${cloud.directory}`);
    else rmSync(cloud.directory, { recursive: true, force: true, maxRetries: 10 });
  });
  return cloud;
}

export function servicesOf(standIn: OpenStackStandIn): Record<string, string> {
  return Object.fromEntries(standIn.identity.endpoints.map(({ type, url }) => [type, url]));
}
