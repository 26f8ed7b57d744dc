import { describe, expect, it, vi } from "vitest";
import { Consent } from "./consent.js";
import { consequence } from "./consequences.js";
import { ClientError } from "./errors.js";

const db = consequence("second-writer", "db", "two containers would write to volume data");
const cache = consequence("second-writer", "it's", "two containers would write to ./cache", "stop");
const refusal = (...consequences) => new ClientError("not-accepted", "refused", { consequences });

describe("Consent", () => {
  it("accepts one subject by its name, and all by their code", () => {
    expect(new Consent({ accept: ["second-writer:db"] }).missing([db, cache])).toEqual([cache]);
    expect(new Consent({ accept: ["second-writer"] }).missing([db, cache])).toEqual([]);
    expect(new Consent({ accept: ["loses-data", "db", ""] }).missing([db])).toEqual([db]);
  });

  it("refuses with the missing consequences, and the options that accept them", async () => {
    const consent = new Consent({ accept: [db.name] });
    await expect(consent.require([db, cache])).rejects.toMatchObject({
      code: "not-accepted",
      message: "the request can lose data, so nothing was changed",
      consequences: [cache],
      details: [cache.message, "  hint: stop"],
      hint: "to do it anyway, add --accept 'second-writer:it'\\''s'",
    });
  });

  it("repeats a refused request with only the names that a person has accepted", async () => {
    const ask = vi.fn().mockResolvedValue(true);
    const request = vi.fn().mockRejectedValueOnce(refusal(db)).mockResolvedValue("done");
    expect(await new Consent({ ask }).send(request)).toBe("done");
    expect(request.mock.calls).toEqual([[{}], [{ accept: ["second-writer:db"] }]]);
    expect(ask.mock.calls).toEqual([[[db]]]);
  });

  it("does not repeat a request after a no, or for a name that it has sent", async () => {
    for (const options of [{ ask: async () => false }, { accept: [db.name] }, {}]) {
      const request = vi.fn().mockRejectedValue(refusal(db));
      await expect(new Consent(options).send(request)).rejects.toMatchObject({
        code: "not-accepted",
      });
      expect(request).toHaveBeenCalledOnce();
    }
  });
});
