// The sites that the user names with --url.
import { CliError } from "../../errors.js";
import type { RecordedAnswer } from "./answers.js";
import { answerText, ask, isFailure, type Probe, steadyAnswer } from "./probe.js";

/** Parses the value of `--url`. Throws if it is no plain address of a web site. */
export function parseSiteUrl(text: string): URL {
  const url = URL.parse(text);
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw new CliError(`--url ${JSON.stringify(text)} is no HTTP or HTTPS address`, {
      hint: "write it in full, such as https://shop.example.com/login",
      exitCode: 2,
    });
  }
  if (url.username === "" && url.password === "") return url;
  throw new CliError(`--url cannot take a user or password for ${url.host}`, {
    hint: "leave them out; a refusal such as status 401 is compared too",
    exitCode: 2,
  });
}

/** Records the present answer of each URL. Throws if one has none that a move could be judged by. */
export function recordUrls(urls: readonly URL[]): Promise<RecordedAnswer[]> {
  return Promise.all(urls.map(recordUrl));
}

async function recordUrl(url: URL): Promise<RecordedAnswer> {
  const protocol = url.protocol === "https:" ? "https" : "http";
  const port = Number(url.port || (protocol === "https" ? 443 : 80));
  const address = url.hostname.replace(/^\[(.*)\]$/, "$1");
  const path = url.pathname + url.search;
  const direct: Probe = { protocol, address, port, host: url.hostname, path };
  // Many routers do not lead a server's public address back to it.
  const probe = (await ask(direct)) === "none" ? { ...direct, address: "127.0.0.1" } : direct;

  const answer = await steadyAnswer(probe);
  if (answer !== undefined) return { probe, answer };
  const last = await ask(probe);
  const cause = isFailure(last) ? `it gives ${answerText(last)} now` : "its status keeps changing";
  throw new CliError(`cannot compare ${url.href}: ${cause}`, {
    hint: "correct the URL or leave it out; nothing has moved",
  });
}
