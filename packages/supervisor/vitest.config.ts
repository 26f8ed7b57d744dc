import { inOrder, tests } from "../../vitest.base.js";

export default tests({ sequence: inOrder(["/conformance/systemd.", "/conformance/backend."]) });
