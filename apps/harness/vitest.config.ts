import { inOrder, tests } from "../../vitest.base.js";

const limit = 180_000 * Math.max(1, Number(process.env["PATIENCE"]) || 1);

// Files that mostly wait come first, while `npm test` compiles declarations. Long files follow.
const FIRST = [
  ...["soak/", "failover/", "fleet/adoption", "openstack/", "pools/", "updates/", "compose/"],
  ...["compatibility/", "engine.", "demo/", "docs/getting-started", "autoscaling/", "durability/"],
].map((path) => `/test/${path}`);

// Every test starts real clusters, which wait more than they compute: two files at once do on few cores.
export default tests({ testTimeout: limit, hookTimeout: limit, sequence: inOrder(FIRST) });
