import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    demo: "src/demo/main.ts",
    soak: "src/soak/main.ts",
    "engine-soak": "src/engine-soak/main.ts",
    "etcd-e2e": "src/etcd-e2e/main.ts",
    robustness: "src/robustness/main.ts",
    "robustness-preload": "src/robustness/faults/preload.ts",
    etcdctl: "src/etcdctl/main.ts",
    "bench-age": "src/bench/age/main.ts",
    "bench-age-deploy": "src/bench/age/deploy-many.ts",
    "bench-age-preload": "src/bench/age/preload.ts",
    "bench-cluster": "src/bench/cluster/main.ts",
    "bench-store": "src/bench/store-bench.ts",
    "bench-dashboard": "src/bench/dashboard-bench.ts",
    "bench-docker": "src/bench/docker/main.ts",
    "bench-keys": "src/bench/keys-bench.ts",
    "bench-planned": "src/bench/planned/main.ts",
    "bench-planned-writer": "src/bench/planned/writer.ts",
    "bench-watch-reader": "src/bench/watch-reader.ts",
    failover: "src/failover/main.ts",
    comparison: "src/comparison/main.ts",
  }),
);
