import { expect, it, vi } from "vitest";
import { fromAnyMember } from "./open-store.js";

const store = {
  endpoints: ["a"],
  members: ["a", "b"].map((name) => ({ name, clientUrls: [name] })),
};
const down = (url: string) => Object.assign(new Error(`${url} is down`), { name: "KvError" });

it("asks the next member if one is down", async () => {
  const call = (url: string) => (url === "a" ? Promise.reject(down(url)) : Promise.resolve(url));
  expect(await fromAnyMember(store, call)).toBe("b");
  await expect(fromAnyMember(store, (url) => Promise.reject(down(url)))).rejects.toThrow(
    "a is down",
  );
});

it("does not repeat a call that failed locally", async () => {
  const call = vi.fn(() => Promise.reject(new Error("ENOSPC")));
  await expect(fromAnyMember(store, call)).rejects.toThrow("ENOSPC");
  expect(call).toHaveBeenCalledOnce();
});
