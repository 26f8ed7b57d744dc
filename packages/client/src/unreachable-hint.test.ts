import { expect, it } from "vitest";
import { reasonOf, unreachableHint } from "./unreachable-hint.js";

it("tells of a key that is not the certificate's, in one line and with its mend", () => {
  const text = "error:05800074:x509 certificate routines::key values mismatch";
  const reason = reasonOf(new Error(text));
  expect(reason).toBe("key values mismatch");
  expect(unreachableHint([reason])).toContain("--key-file");
});

it("tells a user who may not open the socket how to get access", () => {
  expect(unreachableHint(["unix:///d/api.sock: connect EACCES /d/api.sock"])).toContain("sudo");
  expect(unreachableHint(["https://a:1: connect EACCES 10.0.0.1:1"])).not.toContain("sudo");
});

it("names the firewall if a machine is silent", () => {
  expect(unreachableHint(["https://10.0.0.1:49153: no answer in 2 s"])).toContain("firewall");
});

it.each(["connect ECONNREFUSED", "connect EHOSTUNREACH", "getaddrinfo ENOTFOUND"])(
  "names no loopback address to a remote user after %s",
  (reason) => {
    expect(unreachableHint([`https://10.0.0.1:49153: ${reason}`])).not.toContain("127.0.0.1");
  },
);

it("suggests a context only if the default endpoint refuses the connection", () => {
  const hint = (url: string) => unreachableHint([`${url}: connect ECONNREFUSED`]);
  expect(hint("http://127.0.0.1:49153")).toContain("flotilla machine init");
  expect(hint("https://10.0.0.1:49153")).not.toContain("flotilla machine init");
});
