import { expect, it } from "vitest";
import { NOW, startBackupState } from "../../../test/support/backup-state.js";
import { mayBeDamaged, VERIFY } from "./damage.js";

it("takes an unreadable verification for no proof that the repository is whole", async () => {
  const { view, store, keys, put } = await startBackupState();
  expect(mayBeDamaged(view)).toBe(false);

  const { revision } = await store.put(keys.of("backupResult", VERIFY), "{");
  await view.reaches(revision);
  expect(mayBeDamaged(view)).toBe(true);

  await put("backupResult", VERIFY, { attemptedAt: NOW, failures: 0, last: { at: NOW } });
  expect(mayBeDamaged(view)).toBe(false);
});
