import * as v from "valibot";
import type { MetadataChange } from "../../state/writes/registry.js";
import { FleetError } from "./fleet-error.js";

const PATH = /^\/([^/]+)\/metadata\/([A-Za-z0-9_.-]+)$/;

/**
 * fleet required `"value": {"value": "x"}`, case-insensitively, but its documentation shows a plain
 * string.
 */
const ValueSchema = v.union([v.string(), v.object({ value: v.string() })]);
const PatchSchema = v.array(
  v.object({
    op: v.string(),
    path: v.string(),
    value: v.optional(ValueSchema),
    // As fleet's own clients spell it.
    Value: v.optional(ValueSchema),
  }),
);

/**
 * Validates the whole body of `PATCH /fleet/v1/machines` before anything is changed. Throws
 * FleetError 400.
 */
export function readMachinePatch(body: unknown): MetadataChange[] {
  const parsed = v.safeParse(PatchSchema, body);
  if (!parsed.success) throw new FleetError(400, parsed.issues[0].message);
  return parsed.output.map(({ op, path, value, Value = value }) => {
    if (!["add", "remove", "replace"].includes(op)) {
      throw new FleetError(400, "invalid op: expect add, remove, or replace");
    }
    const [, machine, key] = PATH.exec(path) ?? [];
    if (machine === undefined || key === undefined) {
      throw new FleetError(400, "machine metadata path invalid");
    }
    const text = (typeof Value === "string" ? Value : Value?.value) ?? "";
    if (op !== "remove" && text === "") {
      throw new FleetError(400, "invalid value: add and replace require a value");
    }
    return { machine, key, value: op === "remove" ? "" : text };
  });
}
