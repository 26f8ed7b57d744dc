import { tests } from "../../../../vitest.base.js";

export default tests({ include: ["test/debian/main.ts"], reporters: ["default"] });
