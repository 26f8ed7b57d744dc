// The same scripts run under Docker Compose and under Flotilla. observed/ has Docker's results, which
// docker.reference.full.test.ts confirms. Flotilla's must be the same, except for those in differences.ts.
// A reboot follows each script.
import { describe } from "vitest";
import { canRunNetworkCluster } from "../../network/cluster.js";
import { compare } from "./compare.js";
import { PLAIN_SCRIPTS, Target } from "./targets.js";

describe.runIf(canRunNetworkCluster)("Flotilla on one machine", () =>
  compare(() => Target.flotilla("machine"), "machine"),
);

describe.runIf(canRunNetworkCluster)("Flotilla from a client of three machines", () =>
  compare(() => Target.flotilla("client"), "client"),
);

// The other scripts use keys that a limited credential may not.
describe.runIf(canRunNetworkCluster)("Flotilla with a limited credential", () =>
  compare(() => Target.flotilla("limited"), "limited", PLAIN_SCRIPTS),
);
