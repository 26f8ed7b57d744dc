import { fullOnly, tests } from "../../vitest.base.js";

const limit = 180_000 * Math.max(1, Number(process.env["PATIENCE"]) || 1);

// Every test starts real clusters, which wait more than they compute: two files at once do on few cores.
export default tests({
  testTimeout: limit,
  hookTimeout: limit,
  exclude: [
    ...fullOnly("test/etcdctl-comparison.test.ts", "test/join.test.ts"),
    ...(process.env["FLEET"] ? [] : fullOnly("test/fleet/{batch,kinds,lifecycle}.test.ts")),
    ...(process.env["FLEET"] ? [] : ["test/fleet/{actions,machines,scheduling}.test.ts"]),
    ...(process.env["MEMBERSHIP"] ? [] : ["test/membership/recovery.test.ts"]),
    ...(process.env["OPENSTACK"] ? [] : ["test/openstack/**"]),
    ...(process.env["SOAK"] ? [] : ["test/soak/**"]),
    ...(process.env["RECORD_RELEASE"] ? [] : ["test/compatibility/record.test.ts"]),
  ],
});
