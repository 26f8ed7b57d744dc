import type { BackupStatus } from "@flotilla/client";
import { call, callForLines, errorOf } from "../api/http.js";
import { explained, nameOf, onMachine } from "../state/cluster.js";
import { qualified } from "../state/names.js";
import type { Action } from "./action.js";

/** How long the dialog follows a backup. The backup does not depend on it. */
const FOLLOW_MS = 6 * 3_600_000;

/** As `flotilla backup run`. */
export function backupAction({ items }: BackupStatus): Action {
  const saved = items.filter(({ method }) => method !== "none");
  const stopped = saved.flatMap(({ method, units }) => (method === "stop" ? units : []));
  return {
    verb: "Back up",
    subject: "everything now",
    role: "deploy",
    isDisruptive: stopped.length > 0,
    explanation: "The backup continues if you close this dialog.",
    prepare: async () => ({
      steps: [
        ...new Set(
          stopped.map((unit) => `Stop ${qualified(nameOf(unit))} while its data is saved`),
        ),
        ...saved.map(({ type, name, machineName }) =>
          type === "cluster"
            ? "Save Flotilla's settings"
            : `Save ${explained(name)}${onMachine(machineName)}`,
        ),
      ],
      async apply(acceptance) {
        const input = { acceptance, timeoutMs: FOLLOW_MS };
        const last = (await callForLines("POST /flotilla/v1/backups", input)).at(-1);
        if (last?.type === "error") throw errorOf(0, last.error);
        if (last?.type !== "done") throw new Error("The connection ended before the backup did.");
      },
    }),
  };
}

/** As `flotilla alert test`. */
export function alertTestAction(name: string): Action {
  return {
    verb: "Test",
    subject: name,
    role: "admin",
    explanation: "The receiver gets a test message. This dialog closes if it accepts the message.",
    prepare: async () => ({
      async apply(acceptance) {
        const { error } = await call("POST /flotilla/v1/alerts/:name/test", {
          parameters: { name },
          acceptance,
        });
        if (error !== undefined) throw new Error(error);
      },
    }),
  };
}
