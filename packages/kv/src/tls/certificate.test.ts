import { X509Certificate } from "node:crypto";
import { expect, it } from "vitest";
import { authorityOf, signedBy } from "./certificate.js";

it("can be read whatever its length: also where the last line of its text is full", async () => {
  const authority = await authorityOf("lengths");
  for (let length = 1; length <= 64; length++) {
    const { cert } = await signedBy(authority, ["localhost"], "x".repeat(length));
    const { subject } = new X509Certificate(cert);
    expect(subject).toBe(`CN=${"x".repeat(length)}`);
  }
});

it("is valid from its time on, for a year", async () => {
  const now = Date.UTC(2020, 0, 2);
  const cert = new X509Certificate(
    (await signedBy(await authorityOf("time"), ["a"], "b", now)).cert,
  );
  expect(Date.parse(cert.validFrom)).toBe(now - 86_400_000);
  expect(Date.parse(cert.validTo)).toBe(now + 365 * 86_400_000);
  const authority = new X509Certificate((await authorityOf("time")).cert);
  expect(Date.parse(authority.validTo)).toBeGreaterThan(Date.now() + 50 * 365 * 86_400_000);
});

it("names IPv4 and IPv6 addresses and host names", async () => {
  const hosts = ["10.0.0.1", "::1", "fd00::1:2", "::", "n1.example"];
  const cert = new X509Certificate((await signedBy(await authorityOf("hosts"), hosts)).cert);
  for (const ip of hosts.slice(0, -1)) expect(cert.checkIP(ip)).toBe(ip);
  expect(cert.checkHost("n1.example")).toBe("n1.example");
  expect(cert.checkIP("10.0.0.2")).toBeUndefined();
});
