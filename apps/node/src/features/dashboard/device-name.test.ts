import { expect, it } from "vitest";
import { deviceName } from "./device-name.js";

const WEBKIT = "AppleWebKit/605.1.15 (KHTML, like Gecko)";
const BLINK = "AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0";
const IPHONE = `(iPhone; CPU iPhone OS 18_1 like Mac OS X) ${WEBKIT}`;
const MAC = "(Macintosh; Intel Mac OS X 10_15_7)";

it.for([
  ["Safari on iPhone", `${IPHONE} Version/18.1 Mobile/15E148 Safari/604.1`],
  ["Chrome on iPhone", `${IPHONE} CriOS/131.0.6778.73 Mobile/15E148 Safari/604.1`],
  ["Safari on Mac or iPad", `${MAC} ${WEBKIT} Version/18.1 Safari/605.1.15`],
  ["Chrome on Mac", `${MAC} ${BLINK} Safari/537.36`],
  ["Chrome on Android", `(Linux; Android 10; K) ${BLINK} Mobile Safari/537.36`],
  ["Edge on Windows", `(Windows NT 10.0; Win64; x64) ${BLINK} Safari/537.36 Edg/131.0.0.0`],
  ["Firefox on Linux", "(X11; Linux x86_64; rv:133.0) Gecko/20100101 Firefox/133.0"],
  ["Linux", "(X11; Linux x86_64) <b>unknown</b>"],
])("recognizes %s", ([name, header]) => {
  expect(deviceName(`Mozilla/5.0 ${header}`)).toBe(name);
});

it.for(["curl/8.14.1", "", undefined])("has no name for %j", (header) => {
  expect(deviceName(header)).toBeUndefined();
});
