import { describe, expect, it } from "vitest";
import { loadConfig } from "../config/load-config.js";
import { storeTls } from "./store-tls.js";

const tlsOf = (flags: Readonly<Record<string, string>>) =>
  storeTls(loadConfig({ flags, environment: {} }));
const PEERS = { "peer-cert-file": "n1.crt", "peer-key-file": "n1.key" };

describe("storeTls", () => {
  it("gives the store what etcd's flags mean", () => {
    expect(tlsOf({})).toEqual({});
    const urls = { "initial-cluster": "default=https://10.0.0.1:2380" };
    expect(tlsOf({ ...PEERS, "peer-trusted-ca-file": "ca.crt", ...urls })).toEqual({
      peerTls: { certFile: "n1.crt", keyFile: "n1.key", trustedCaFile: "ca.crt" },
    });
    expect(tlsOf({ "cert-file": "a", "key-file": "b", "client-cert-auth": "true" })).toEqual({
      clientTls: { certFile: "a", keyFile: "b", clientCertAuth: true },
    });
  });

  it.each([
    [{ "cert-file": "n1.crt" }, "--cert-file and --key-file must be given together"],
    [PEERS, "--peer-cert-file requires --peer-trusted-ca-file"],
    [{ "client-cert-auth": "true" }, "--client-cert-auth needs --cert-file"],
    [{ "peer-trusted-ca-file": "ca.crt" }, "--peer-trusted-ca-file needs --peer-cert-file"],
    [
      { "initial-cluster": "default=https://10.0.0.1:2380" },
      "must begin with http, because --peer-cert-file is not set",
    ],
    [
      { ...PEERS, "peer-trusted-ca-file": "c", "initial-cluster": "default=http://10.0.0.1:2380" },
      "must begin with https, because --peer-cert-file is set",
    ],
  ])("refuses %j", (flags, message) => {
    expect(() => tlsOf(flags)).toThrow(message);
  });
});
