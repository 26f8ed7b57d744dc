import { serviceNameOf } from "../container/names.js";
import { isValidUnitName } from "../names/unit-name.js";
import type { StartCondition } from "../types.js";
import type { ValueType } from "./value-type.js";

const FORM = /^(\S+)(?:\s+(started|healthy|completed))?(\s+optional)?$/;

/** `WaitFor=UNIT [started|healthy|completed] [optional]` in [X-Flotilla]. */
export const startConditions: ValueType<readonly StartCondition[]> = {
  name: "unit name and condition",
  empty: "reset",
  list: true,
  read(value, context) {
    const text = context.expand(value, { allowed: "nNpPiIjJ", severity: "error" });
    if (text === undefined) return undefined;
    const [, name = "", state = "started", optional] = FORM.exec(text) ?? [];
    const unit = serviceNameOf(name);
    if (isValidUnitName(unit)) {
      return [{ unit, state: state as StartCondition["state"], optional: optional !== undefined }];
    }
    return context.report({
      message: `${JSON.stringify(text)} is not a unit name with a condition.`,
      hint: "Write WaitFor=UNIT [started|healthy|completed] [optional], as in WaitFor=db@.service healthy.",
      severity: "error",
    });
  },
};
