import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { expect, it, onTestFinished } from "vitest";
import { makeCertificates } from "../../src/cluster/certificates.js";
import { FLOTILLAD, RealProcess, waitFor } from "../../src/index.js";
import { cli, run } from "../run.js";
import { temporaryDirectory } from "../support.js";

/** A network namespace of its own keeps the open listener away from the real network. */
const ISOLATED = ["--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"];
const canIsolate = (await run("unshare", [...ISOLATED, "true"])).code === 0;

it.skipIf(!canIsolate)("a misspelt variable and an open listener are reported", async () => {
  const directory = temporaryDirectory();
  const { ca, server } = await makeCertificates(directory, []);
  const daemon = new RealProcess({
    command: "unshare",
    args: [...ISOLATED, process.execPath, FLOTILLAD, `--data-dir=${join(directory, "data")}`],
    log: join(directory, "log"),
    env: {
      FLOTILLA_MACHINE_TTL: "30",
      FLOTILLA_LISTEN_CLIENT: "0.0.0.0:2379",
      FLOTILLA_CERT_FILE: server.cert,
      FLOTILLA_KEY_FILE: server.key,
      FLOTILLA_TRUSTED_CAFILE: ca,
    },
  });
  onTestFinished(async () => void (await daemon.stop()));
  const endpoints = [`unix://${join(directory, "data/api.sock")}`];
  const api = createClient({ endpoints });
  await waitFor("the daemon", async () => (await api.health()).status === "ok");

  const { code, stdout } = await cli(endpoints)("doctor");
  expect(code).toBe(1);
  expect(stdout).toContain("error: default: the store at 0.0.0.0:2379 is open to the network");
  for (const text of [stdout, daemon.output()]) {
    expect(text).toContain("is open to the network");
    expect(text).toContain("did you mean FLOTILLA_TRUSTED_CA_FILE?");
  }
});
