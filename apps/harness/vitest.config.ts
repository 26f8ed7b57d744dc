import { clusterTests, tests } from "../../vitest.base.js";

export default tests(clusterTests());
