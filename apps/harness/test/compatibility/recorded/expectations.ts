// What must be true of a release's data, whether its directory was opened or its backup was restored.
import { PATIENCE, waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { canBackUp } from "../../backups/support.js";
import { canRunIngress } from "../../ingress/pebble.js";
import { canRunStandby } from "../../standby/support.js";
import { untilMigrated } from "../data-version.js";
import { isSince, type Recording } from "./archive.js";
import { differences } from "./differences.js";
import { observe } from "./observe.js";
import { DATA, type FixedMachine } from "./site.js";

/** The fixtures' images are for amd64. */
export const canOpenFixtures =
  canBackUp && canRunIngress && canRunStandby && process.arch === "x64";
export const LIMIT_MS = 400_000 * PATIENCE;

/** Waits until the data has the current version, and then expects all that the release has reported. */
export async function expectWhole(
  manager: FixedMachine,
  version: string,
  recording: Recording,
  { ignored = [] as RegExp[], hasContainers = true } = {},
): Promise<void> {
  await untilMigrated((key) => manager.ok(`flotilla kv get --print-value-only ${key}`));
  const recorded = hasContainers
    ? recording.observation
    : { ...recording.observation, containers: {}, routes: {} };
  // The first release has no containers to look at.
  const found = () => observe(manager, hasContainers ? version : "0.0.0");
  const changes = async () => differences(recorded, await found(), ignored);
  // Some reports are complete only a while after the start.
  const same = async () => {
    expect((await changes()).slice(0, 100).join("\n")).toBe("");
    return true;
  };
  await waitFor("the recorded data", same, { intervalMs: 2_000 });

  const { findings } = await manager.api.doctor();
  expect(findings.filter(({ code }) => code === "unreadable-record")).toEqual([]);
  expect(await statusWith(manager, version, recording.tokens.valid)).toBe("200");
  expect(await statusWith(manager, version, recording.tokens.revoked)).toBe("401");
}

function statusWith(manager: FixedMachine, version: string, token: string): Promise<string> {
  const address = isSince(version, "0.1.0")
    ? `--cacert ${DATA}/pki/ca.crt https://${manager.host.ip}:49153`
    : "http://127.0.0.1:49153";
  const curl = `curl -sS --noproxy '*' -o /dev/null -w '%{http_code}' -H 'Authorization: Bearer ${token}'`;
  return manager.ok(`${curl} ${address}/flotilla/v1/units`);
}
