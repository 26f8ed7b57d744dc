import { Consent } from "@flotilla/client/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { restore } from "./actions.js";

it("says after Ctrl-C that a restore continues", async () => {
  const kill = vi.spyOn(process, "kill").mockReturnValue(true);
  onTestFinished(() => kill.mockRestore());
  const listeners = process.listeners("SIGINT");
  const warnings: string[] = [];
  async function interrupted() {
    const [handler] = process.listeners("SIGINT").filter((one) => !listeners.includes(one));
    await handler?.("SIGINT");
    return [];
  }
  const context = {
    api: {
      backups: { restore: interrupted },
      units: async () => [],
      volumes: { list: async () => [] },
    },
    consent: new Consent(),
    output: { show: async () => {} },
    note: (line: string) => warnings.push(line),
    warn: (line: string) => warnings.push(line),
  };
  await restore(context, "shop_db", { quiet: true });
  expect(warnings[0]).toMatch(/^Interrupted\. The restore continues/);
  expect(kill).toHaveBeenCalledWith(process.pid, "SIGINT");
  expect(process.listeners("SIGINT")).toEqual(listeners);
});
