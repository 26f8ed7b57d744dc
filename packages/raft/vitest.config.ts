import { fullOnly, tests } from "../../vitest.base.js";

export default tests({ exclude: fullOnly("test/pack/**") });
