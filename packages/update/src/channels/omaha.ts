import { messageOf } from "@flotilla/internal";
import { XMLBuilder, XMLParser } from "fast-xml-parser";
import * as v from "valibot";
import { UpdateError } from "../errors.js";
import type { ChannelSource, Offer, Outcome } from "./channel.js";

/** Options of {@link omahaChannel}. */
export interface OmahaOptions {
  /** For example, `https://nebraska.example.com/v1/update/`. */
  readonly url: string;
  readonly appId: string;
  /** The group on the server. */
  readonly track: string;
  /** The name under which the server lists this client. */
  readonly instanceId: string;
  /** As OCI names it. */
  readonly architecture: string;
}

const RESPONSE_BYTES_MAX = 256 * 1024;
const REQUEST_MS = 30_000;

/** Omaha's names. Nebraska takes an unknown name for amd64. */
const ARCHITECTURES: Readonly<Record<string, string>> = { amd64: "x64", arm64: "arm" };

/** Event type and result, as update_engine sends them. */
const EVENTS: Readonly<Record<Outcome, readonly [type: number, result: number]>> = {
  downloading: [13, 1],
  downloaded: [14, 1],
  complete: [3, 2],
  failed: [3, 0],
};

const Update = v.object({
  urls: v.object({ url: v.array(v.object({ "@codebase": v.string() })) }),
  manifest: v.object({
    "@version": v.string(),
    packages: v.object({
      package: v.pipe(v.array(v.object({ "@name": v.string() })), v.maxLength(8)),
    }),
  }),
});
const Response = v.object({
  response: v.object({
    app: v.object({
      "@status": v.optional(v.string(), "ok"),
      updatecheck: v.optional(v.looseObject({ "@status": v.string() })),
    }),
  }),
});

/** Follows an Omaha 3.0 server, such as Nebraska. Each package of an update is a release file. */
export function omahaChannel(options: OmahaOptions): ChannelSource {
  return {
    async check(version, signal): Promise<Offer | undefined> {
      const text = await post(options, version, { ping: "", updatecheck: "" }, signal);
      const { app } = parse(Response, () => parser.parse(text)).response;
      const status = app["@status"] === "ok" ? app.updatecheck?.["@status"] : app["@status"];
      // Nebraska answers this way while a group's policy holds an instance back.
      if (status === "noupdate" || HELD_BACK.test(status ?? "")) return undefined;
      if (status !== "ok") throw failure(`the Omaha server answered ${JSON.stringify(status)}`);
      const { urls, manifest } = parse(Update, () => app.updatecheck);
      const files = manifest.packages.package.map((file) => {
        const mirrors = urls.url.map((url) => url["@codebase"] + file["@name"]);
        return () => download(mirrors, signal);
      });
      return { id: manifest["@version"], files };
    },
    async report(outcome, version, signal): Promise<void> {
      const [type, result] = EVENTS[outcome];
      await post(
        options,
        version,
        { event: { "@eventtype": type, "@eventresult": result } },
        signal,
      );
    },
  };
}

const HELD_BACK = /^error-(max\w+Reached|updatesDisabled|updateInProgressOnInstance)$/;
const XML = { ignoreAttributes: false, attributeNamePrefix: "@" };
const parser = new XMLParser({ ...XML, isArray: (name) => name === "url" || name === "package" });

async function post(
  { url, appId, track, instanceId, architecture }: OmahaOptions,
  version: string,
  content: object,
  signal: AbortSignal,
): Promise<string> {
  const app = { "@appid": appId, "@version": version, "@track": track, "@machineid": instanceId };
  const os = { "@platform": "Flotilla", "@arch": ARCHITECTURES[architecture] ?? architecture };
  const request = { "@protocol": "3.0", os, app: { ...app, ...content } };
  const body = await open(url, {
    method: "POST",
    headers: { "content-type": "text/xml" },
    body: `<?xml version="1.0" encoding="UTF-8"?>\n${new XMLBuilder(XML).build({ request })}`,
    signal: AbortSignal.any([signal, AbortSignal.timeout(REQUEST_MS)]),
  });
  let received = Buffer.alloc(0);
  for await (const chunk of body) {
    received = Buffer.concat([received, chunk]);
    if (received.length > RESPONSE_BYTES_MAX) throw failure("the Omaha response exceeds 256 KiB");
  }
  return received.toString("utf8");
}

async function download(
  mirrors: readonly string[],
  signal: AbortSignal,
): Promise<AsyncIterable<Uint8Array>> {
  let last: unknown;
  for (const url of mirrors) {
    try {
      return await open(url, { signal });
    } catch (error) {
      last = error;
    }
  }
  throw last;
}

async function open(url: string, init: RequestInit): Promise<AsyncIterable<Uint8Array>> {
  const response = await fetch(url, init).catch((error: Error) => {
    throw failure(`cannot reach ${url}: ${messageOf(error.cause ?? error)}`);
  });
  // The request's signal releases the connection. Cancelling the body can wait for the server.
  if (response.ok && response.body !== null) return response.body.values({ preventCancel: true });
  throw failure(`${url} answered with status ${response.status}`);
}

function parse<T>(schema: v.GenericSchema<unknown, T>, read: () => unknown): T {
  try {
    return v.parse(schema, read());
  } catch (error) {
    throw failure(`invalid Omaha response: ${messageOf(error)}`);
  }
}

function failure(message: string): UpdateError {
  return new UpdateError("channel", message);
}
