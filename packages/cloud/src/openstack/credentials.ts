import * as v from "valibot";
import { ProviderError } from "../providers/provider-error.js";

/** The catalog's names of the services that the provider calls. */
export type ServiceType = "compute" | "image" | "network";

/** A Keystone user or project: an ID, or a name within a domain. */
export type Reference =
  | { readonly id: string }
  | {
      readonly name: string;
      readonly domain: { readonly id: string } | { readonly name: string };
    };

/** One of Keystone's authentication methods. */
export type Login =
  | {
      readonly method: "password";
      readonly secret: string;
      readonly user: Reference;
      readonly project: Reference;
    }
  | {
      readonly method: "application_credential";
      readonly secret: string;
      readonly credential:
        | { readonly id: string }
        | { readonly name: string; readonly user: Reference };
    };

/** PEM texts. They are not paths, because another machine uses them. */
export interface TlsSettings {
  /** Replaces the default authorities. */
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  readonly verify: boolean;
}

/** Everything that is needed to reach one project in one region. It is stored as JSON. */
export interface Credentials {
  /** Ends with `/v3`. */
  readonly authUrl: string;
  readonly login: Login;
  readonly region?: string | undefined;
  /** For each service, the interface in the catalog or a URL that replaces it. */
  readonly services: Readonly<
    Record<ServiceType, { readonly interface: string; readonly url?: string | undefined }>
  >;
  readonly tls: TlsSettings;
}

const text = v.pipe(v.string(), v.nonEmpty());
const url = v.pipe(v.string(), v.check(isServiceUrl));
const byId = v.object({ id: text });
const reference = v.union([
  byId,
  v.object({ name: text, domain: v.union([byId, v.object({ name: text })]) }),
]);
const service = v.object({ interface: text, url: v.optional(url) });
const STORED = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    authUrl: url,
    login: v.variant("method", [
      v.object({
        method: v.literal("password"),
        secret: text,
        user: reference,
        project: reference,
      }),
      v.object({
        method: v.literal("application_credential"),
        secret: text,
        credential: v.union([byId, v.object({ name: text, user: reference })]),
      }),
    ]),
    region: v.optional(text),
    services: v.object({ compute: service, image: service, network: service }),
    tls: v.object({
      ca: v.optional(text),
      cert: v.optional(text),
      key: v.optional(text),
      verify: v.boolean(),
    }),
  }),
);

/** Reads the result of `loadOpenStackCredentials`. */
export function parseCredentials(stored: string): Credentials {
  const result = v.safeParse(STORED, stored);
  if (result.success) return result.output;
  // The parser's messages quote the input.
  throw new ProviderError("invalid", "the stored OpenStack credentials are malformed", {
    hint: "store them again from clouds.yaml or the OS_* variables",
  });
}

/** Whether the text is an HTTP or HTTPS URL that messages may show, and paths may follow. */
export function isServiceUrl(text: string): boolean {
  return /^https?:\/\/[^\s/@?#]+(\/[^\s?#]*)?$/i.test(text) && URL.canParse(text);
}
