import { expect, it, vi } from "vitest";
import { contextOf } from "../../test/context.js";
import { revoke } from "./token.js";

it("revokes tokens by ID or by unique name", async () => {
  const tokens = [
    { id: "a1", name: "ci" },
    { id: "b2", name: "laptop" },
    { id: "c3", name: "laptop" },
    { id: "d4", name: "a1" },
  ];
  const revokeToken = vi.fn(async () => {});
  const { context, printed } = contextOf({ tokens: async () => tokens, revokeToken });
  await revoke(context, ["ci", "a1", "c3", "gone"]);
  expect(printed).toEqual(["Revoked a1", "Revoked c3", "Revoked gone"]);
  revokeToken.mockClear();
  await expect(revoke(context, ["ci", "laptop"])).rejects.toMatchObject({
    message: "2 tokens have the name laptop",
    hint: "give the ID: b2, c3",
  });
  expect(revokeToken).not.toHaveBeenCalled();
});
