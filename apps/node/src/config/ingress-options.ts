import { isIP } from "node:net";
import * as v from "valibot";

/** `:PORT` for all addresses, or `IP:PORT` with IPv6 in brackets. */
const listenAddress = v.pipe(
  v.string(),
  v.check((text) => {
    const [, v6, v4, port] = /^(?:\[(.+)\]|([\d.]+))?:(\d{1,5})$/.exec(text) ?? [];
    const ip = v6 ?? v4;
    return Number(port) >= 1 && Number(port) <= 65_535 && (ip === undefined || isIP(ip) !== 0);
  }, "must be :PORT or IP:PORT"),
);

/** Settings for ingress. */
export const INGRESS_OPTIONS = {
  ingress: {
    schema: v.pipe(
      v.picklist(["true", "false"], "must be true or false"),
      v.transform((text) => text === "true"),
    ),
    default: "true",
    help: "run Caddy on this machine while a unit declares Ingress=; needs root and caddy on PATH",
  },
  "ingress-http": {
    schema: listenAddress,
    default: ":80",
    help: "address on which ingress serves HTTP, [IP]:PORT",
  },
  "ingress-https": {
    schema: listenAddress,
    default: ":443",
    help: "address on which ingress serves HTTPS, [IP]:PORT",
  },
} as const;
