import { expect, it } from "vitest";
import { etcFiles } from "./etc-files.js";

const hosts = async (dockerDefaults, hostname) =>
  (await etcFiles({ network: "host", dockerDefaults }, hostname, "only-in-dns")).get("hosts");

it("leaves the machine's name to DNS in the host's network, as Docker does", async () => {
  expect(await hosts("exact", "only-in-dns")).not.toContain("only-in-dns");
  expect(await hosts("exact", "chosen")).toContain("127.0.1.1\tchosen\n");
  expect(await hosts("additions", "only-in-dns")).toContain("127.0.1.1\tonly-in-dns\n");
});
