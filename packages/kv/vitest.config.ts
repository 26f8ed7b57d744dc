import { fullOnly, tests } from "../../vitest.base.js";

export default tests({
  exclude: fullOnly(
    "test/bad-input/floods.test.ts",
    "test/embedding/{bundle,docs}.test.ts",
    "test/etcd3-complaints/**",
    "test/v2/etcd.differential.test.ts",
  ),
});
