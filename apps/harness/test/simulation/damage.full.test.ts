import { expect, it } from "vitest";
import { DAMAGE_SCENARIO } from "./damage-scenario.js";
import { LIMIT, simulate } from "./spawn.js";

/** The kinds that the scenario has no record of. For a new kind, add a step to the scenario if you can. */
const LACKING = [
  // They exist only during an operation, or after a fault or an exit.
  "finished",
  "failure",
  "departure",
  "replacement",
  "extraInstance",
  "trial",
  "volumeMove",
  "queued",
  "backupOperation",
  // They need enrolled machines, or a second one.
  "member",
  "client",
  "authority",
  "authorityReport",
  "secretRecipient",
  "standbyReport",
  "volumeLease",
  // They need TLS, floating addresses or a limited credential.
  "ingressSettings",
  "ingressRevocation",
  "ingressSigner",
  "ingressCertificate",
  "ingressAddress",
  "ingressHolder",
  "ingressCandidate",
  // They need signing keys, releases or a service outside the cluster.
  "registryCa",
  "trustKey",
  "signature",
  "updateKey",
  "release",
  "update",
  "updateReport",
  "updateChannel",
  "storedFormat",
  "pool",
  "poolStatus",
  "poolMachine",
  "alertReceiver",
  "alertState",
  // They need settings that the simulation's projects lack.
  "networkAddress",
  "localPaths",
  "dataPlaces",
  "dockerGrant",
];

it("deletes nothing and opens no route, whichever kind of record is damaged", LIMIT, async () => {
  const { runs, text } = await simulate(["--no-shrink"], [DAMAGE_SCENARIO]);
  expect(runs, text).toHaveLength(1);
  const [{ commands, failures, skipped }] = runs;
  expect(commands.filter(({ succeeded }) => !succeeded)).toEqual([]);
  expect(failures).toEqual([]);
  expect(skipped.toSorted()).toEqual(LACKING.toSorted());
});
