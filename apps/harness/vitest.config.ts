import { tests } from "../../vitest.base.js";

const limit = 180_000 * Math.max(1, Number(process.env["PATIENCE"]) || 1);

// Every test starts real clusters, which wait more than they compute: two files at once do on few cores.
export default tests({
  testTimeout: limit,
  hookTimeout: limit,
});
