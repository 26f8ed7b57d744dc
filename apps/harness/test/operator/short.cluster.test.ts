import { it } from "vitest";
import { canOperate, operate } from "./operate.js";

it.runIf(canOperate)(
  "the random operator loses no data in a backup, a power loss and a restore",
  () => operate(1, "backup,power-loss,restore"),
);
