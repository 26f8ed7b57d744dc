import { expect, it } from "vitest";
import { proxyInfo } from "./machine-info.js";

const ENVIRONMENT = {
  HTTP_PROXY: "http://me:p@ss/word@proxy.test:3128",
  https_proxy: "me:secret@proxy.test",
};

it("shows proxies without their credentials", () => {
  expect(proxyInfo(ENVIRONMENT, true)).toEqual({
    HttpProxy: "http://xxxxx:xxxxx@proxy.test:3128",
    HttpsProxy: "xxxxx:xxxxx@proxy.test",
    NoProxy: "",
  });
});

it("shows a project's client only whether a proxy is set", () => {
  expect(proxyInfo(ENVIRONMENT, false)).toEqual({
    HttpProxy: "xxxxx",
    HttpsProxy: "xxxxx",
    NoProxy: "",
  });
});
