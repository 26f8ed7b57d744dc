import type { Ending } from "./records.js";

/** The fields of a deployment's record that show whether it has restored data. */
export interface RestoreProgress {
  readonly restores?: number;
  readonly notRestored?: readonly string[];
  /** Absent until it is accepted. */
  readonly tasks?: readonly { readonly role?: string; readonly state: string }[];
}

/** Describes the data that a rollback has restored. That stays restored, however the deployment ends. */
export function restoreOf({
  restores,
  notRestored,
  tasks: [first] = [],
}: RestoreProgress): Pick<Ending, "withData" | "notRestored"> {
  if (!restores || first?.role !== "data" || first.state !== "done") return {};
  return { withData: true, ...(notRestored && { notRestored }) };
}
