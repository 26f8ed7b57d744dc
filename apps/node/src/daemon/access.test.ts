import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { pino } from "pino";
import { afterEach, expect, it, vi } from "vitest";
import { loadConfig } from "../config/load-config.js";
import { registryKeys } from "../state/keys.js";
import { UnitModels } from "../state/units/unit-models.js";
import { machineAccess } from "./access.js";
import { FEATURE_KINDS } from "./features.js";

afterEach(() => vi.unstubAllEnvs());

/** The access of a caller on another host that presents no certificate. */
async function remoteAccess() {
  const config = loadConfig({ flags: {}, environment: {} });
  const context = {
    keys: registryKeys("/flotilla/", FEATURE_KINDS),
    models: new UnitModels(),
    view: () => undefined,
  };
  const { authorizer } = machineAccess(config, context, pino({ level: "silent" }));
  const addresses = { remoteAddress: "192.0.2.2", localAddress: "192.0.2.1" };
  const socket = Object.assign(new EventEmitter(), addresses) as Socket;
  const accessOf = await authorizer.identify({ listener: "client", socket });
  return accessOf({ get: () => undefined, members: () => [] });
}

it("keeps a cluster without TLS working over the network", async () => {
  vi.stubEnv("FLOTILLA_UNRELATED_THING", "1");
  expect(await remoteAccess()).toBe("full");
});

it.each(["FLOTILLA_TRUSTED_CAFILE", "FLOTILLA_TRUSTED_CA", "FLOTILLA_TRUST_CA_FILE"])(
  "keeps the network away from cluster state if %s is set by mistake",
  async (name) => {
    vi.stubEnv(name, "ca.crt");
    expect(await remoteAccess()).toMatchObject({ reason: expect.stringContaining("certificate") });
  },
);
