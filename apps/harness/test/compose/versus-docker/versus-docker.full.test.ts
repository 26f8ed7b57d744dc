// The same scripts run under Docker Compose and under Flotilla. observed/ has Docker's results, which
// docker.reference.full.test.ts confirms. Flotilla's must be the same, except for those in differences.ts.
// A reboot follows each script.
import { sampleOf } from "@flotilla/test-support/campaign";
import { describe } from "vitest";
import { canRunNetworkCluster } from "../../network/cluster.js";
import { compare, SCRIPTS } from "./compare.js";
import { PLAIN_SCRIPTS, type Place, Target } from "./targets.js";

/** Every script runs in one of these two places, and at the full depth in both. */
const scriptsIn = (place: Place) =>
  SCRIPTS.filter((_, index) => sampleOf(["machine", "client"], index).includes(place));

describe.runIf(canRunNetworkCluster)("Flotilla on one machine", () =>
  compare(() => Target.flotilla("machine"), "machine", scriptsIn("machine")),
);

describe.runIf(canRunNetworkCluster)("Flotilla from a client of three machines", () =>
  compare(() => Target.flotilla("client"), "client", scriptsIn("client")),
);

// The other scripts use keys that a limited credential may not.
describe.runIf(canRunNetworkCluster)("Flotilla with a limited credential", () =>
  compare(() => Target.flotilla("limited"), "limited", sampleOf(PLAIN_SCRIPTS, 0)),
);
