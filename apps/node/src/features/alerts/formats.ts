import type { Alert, AlertMessage, AlertType } from "@flotilla/client";

/** An HTTP request to a receiver. */
export interface AlertRequest {
  readonly method: "GET" | "POST";
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Discord refuses more than 2,000 characters, and ntfy turns more than 4,096 bytes into an attachment. */
const TEXT_BYTES_MAX = 1_900;
const TRUNCATED = "\n... flotilla doctor shows the rest";
/** A message with more alerts than this has one line for each. */
const DETAILED_MAX = 3;

/** Discord refuses our JSON, but takes Slack's format at the webhook's URL with `/slack` appended. */
export function destinationOf(type: AlertType, url: string): { type: AlertType; url: string } {
  const parsed = new URL(url);
  const isDiscord = /(^|\.)discord(app)?\.com$/.test(parsed.hostname);
  const [, webhook] =
    /^(\/api(?:\/v\d+)?\/webhooks\/[^/]+\/[^/]+)(?:\/slack)?\/?$/.exec(parsed.pathname) ?? [];
  if (!isDiscord || webhook === undefined || type === "heartbeat") return { type, url };
  parsed.pathname = `${webhook}/slack`;
  return { type: "slack", url: parsed.href };
}

/** Returns the request that gives a message to a receiver of this type. */
export function requestOf(type: AlertType, message: AlertMessage): AlertRequest {
  const json = { "content-type": "application/json" };
  switch (type) {
    case "heartbeat":
      return { method: "GET", headers: {} };
    case "json":
      return { method: "POST", headers: json, body: JSON.stringify(message) };
    case "slack": {
      const text = truncate(escapeSlack(`${titleOf(message)}\n${textOf(message)}`));
      return { method: "POST", headers: json, body: JSON.stringify({ text }) };
    }
    case "ntfy": {
      const { firing, announcements = [] } = message;
      const hasError = [...firing, ...announcements].some(({ severity }) => severity === "error");
      const headers = {
        "content-type": "text/plain; charset=utf-8",
        title: titleOf(message).replace(/[^ -~]/g, "?"),
        priority: hasError ? "high" : "default",
        tags: firing.length > 0 || hasError ? "warning" : "white_check_mark",
      };
      return { method: "POST", headers, body: truncate(textOf(message)) };
    }
  }
}

function titleOf({ cluster, test, firing, resolved, announcements = [] }: AlertMessage): string {
  const updates = announcements.filter(({ code }) => code === "image-updated").length;
  const events = announcements.length - updates;
  const parts = [
    ...(test ? ["test"] : []),
    ...(firing.length > 0 ? [`${firing.length} firing`] : []),
    ...(resolved.length > 0 ? [`${resolved.length} resolved`] : []),
    ...(updates > 0 ? [`${updates} updated`] : []),
    ...(events > 0 ? [`${events} ${events === 1 ? "event" : "events"}`] : []),
  ];
  return `Flotilla cluster ${cluster}: ${parts.join(", ")}`;
}

function textOf({ machine, test, firing, resolved, announcements = [] }: AlertMessage): string {
  if (test) return `This is a test message from ${machine}.`;
  const details = ({ hint, consequences }: Alert): string[] =>
    firing.length + resolved.length > DETAILED_MAX
      ? []
      : [`  hint: ${hint}`, ...consequences.map((text) => `  - ${text}`)];
  return [
    ...firing.flatMap((alert) => [
      `${alert.severity}: ${alert.subject ?? alert.where}: ${alert.what}`,
      ...details(alert),
    ]),
    ...resolved.map(({ where, subject = where, what }) => `resolved: ${subject}: ${what}`),
    ...announcements.flatMap(({ where, what, hint }) => [
      `${where}: ${what}`,
      ...(hint === undefined ? [] : [`  hint: ${hint}`]),
    ]),
  ].join("\n");
}

/** Findings quote users' text, which must not become a link or a mention. */
function escapeSlack(text: string): string {
  return text
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replace(/@(?=channel|here|all|everyone)/g, "@\u200b");
}

function truncate(text: string): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= TEXT_BYTES_MAX) return text;
  return bytes.toString("utf8", 0, TEXT_BYTES_MAX - TRUNCATED.length - 2) + TRUNCATED;
}
