import type { FindingCode } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import * as v from "valibot";
import { fields, openCode } from "../../state/kinds/kind.js";
import type { Claim } from "./claims.js";
import { proxyFollowers } from "./followers.js";
import type { Closure } from "./later-protection.js";

/** The name of the record with the settings of all proxies. */
export const PROXY_SETTINGS = "all";

/** The error of a route whose project has lost the right to use its secret or host name. */
export const NOT_GRANTED = "is not granted to the project";

/** A private key. It is stored encrypted, as the value of a secret is. */
const storedKey = fields({
  /** The ID of the value, such as `ingress:shop.example.com/9f2c1a7e`. */
  id: v.string(),
  /** The ID of the cluster key that first encrypted it, which may be retired. After a reset of the key it is replaced. */
  sealedWith: v.string(),
});

const rule = fields({
  host: v.string(),
  path: v.string(),
}) as unknown as v.GenericSchema<IngressRule>;
const heldRules = v.array(rule);
const claim = fields({
  unit: v.string(),
  owner: v.string(),
  rule,
}) as unknown as v.GenericSchema<Claim>;

const ProblemSchema = fields({
  code: openCode<FindingCode>(),
  message: v.string(),
  hint: v.string(),
});

const schemas = {
  acme: fields({
    directory: v.exactOptional(v.string()),
    email: v.exactOptional(v.string()),
    ca: v.exactOptional(v.string()),
    eab: v.exactOptional(fields({ keyId: v.string(), secret: v.string() })),
    dns: v.exactOptional(
      fields({
        provider: v.string(),
        credentials: v.exactOptional(v.string()),
        domains: v.exactOptional(v.array(v.string())),
        resolvers: v.exactOptional(v.array(v.string())),
        propagationCheck: v.exactOptional(v.boolean()),
      }),
    ),
  }),
  settings: fields({
    trustedProxies: v.exactOptional(v.array(v.string())),
    proxyProtocol: v.exactOptional(v.boolean()),
    accessLog: v.exactOptional(v.boolean()),
  }),
  login: fields({
    secret: v.string(),
    /** The ID of the secret's value that was checked. */
    id: v.exactOptional(v.string()),
    /** The reason why the route is closed, such as "does not exist". */
    error: v.exactOptional(v.string()),
  }),
  revocation: fields({ host: v.string() }),
  hold: fields({
    /** The ID of the deployment whose success ends it. */
    deployment: v.string(),
    rules: heldRules,
    /** The source project, if the project is a copy. */
    copyOf: v.exactOptional(v.string()),
    /** The rules that a failed deployment or `rm` has left. They outlast this deployment. */
    earlier: v.exactOptional(heldRules),
    /** The names of the routes whose requests a wider route had before. It serves them while their units do not. */
    newRoutes: v.exactOptional(v.array(v.string())),
    /** Those of `newRoutes` that a failed deployment has left. They outlast this deployment. */
    earlierNewRoutes: v.exactOptional(v.array(v.string())),
  }),
  claims: fields({ claims: v.array(claim) }),
  closure: fields({
    project: v.exactOptional(v.string()),
    routes: v.array(fields({ rule })),
    claims: v.array(claim),
    exposures: v.array(fields({ project: v.string(), service: v.string(), rules: heldRules })),
    published: v.exactOptional(v.array(fields({ project: v.string(), service: v.string() }))),
  }) as unknown as v.GenericSchema<Closure>,
  signer: fields({
    key: storedKey,
    /** The CA's certificate (PEM), or the JWK thumbprint of the ACME account key. */
    public: v.string(),
  }),
  certificate: fields({
    issued: v.exactOptional(
      fields({
        source: v.picklist(["acme", "internal", "secret"]),
        /** The ACME directory, the ID of the CA's key, or the versions of the secrets. */
        origin: v.string(),
        /** PEM, leaf first. */
        chain: v.string(),
        key: storedKey,
        /** Milliseconds since the epoch. */
        notBefore: v.number(),
        notAfter: v.number(),
        /** The CA's advice (ARI). Times are in milliseconds since the epoch. */
        renewal: v.exactOptional(
          fields({
            /** The time of the next request for advice. */
            checkAt: v.number(),
            /** The CA's window, and the time that was chosen in it. */
            window: v.exactOptional(fields({ start: v.number(), end: v.number(), at: v.number() })),
          }),
        ),
      }),
    ),
    /** The ACME order in progress. It is stored before the CA issues anything. */
    order: v.exactOptional(fields({ directory: v.string(), url: v.string(), key: storedKey })),
    failure: v.exactOptional(
      fields({
        /** Identifies the inputs of the attempt. If they change, the backoff no longer applies. */
        attempt: v.string(),
        /** Consecutive failures. */
        count: v.number(),
        /** Milliseconds since the epoch. */
        retryAt: v.number(),
        /** The delay that the CA asked for. */
        retryAfterMs: v.exactOptional(v.number()),
        error: v.string(),
      }),
    ),
  }),
  proxy: fields({
    http: v.string(),
    https: v.string(),
    /** Caddy answers HTTP-01 challenges for the account with this thumbprint. */
    thumbprint: v.exactOptional(v.string()),
    /** This version of Caddy drops request headers with an underscore in their name. */
    dropsUnderscores: v.exactOptional(v.boolean()),
    /** This version of Caddy has the PROXY protocol. */
    knowsProxies: v.exactOptional(v.boolean()),
    /** The `routesDigest` of Caddy's configuration, or empty before the first. */
    routes: v.exactOptional(v.string()),
    problem: v.exactOptional(ProblemSchema),
    /** The reason why Caddy will serve nothing after its next start, although it listens now. */
    nextStartProblem: v.exactOptional(ProblemSchema),
  }),
};

/** Record kinds for ingress. The routes themselves are in the unit files. */
export const INGRESS_KINDS = {
  /** One record, `acme`. */
  ingressSettings: {
    folder: "ingress-settings",
    schema: schemas.acme,
    writer: "manager",
    followers: "managers",
  },
  /** One record, {@link PROXY_SETTINGS}. */
  ingressProxySettings: {
    folder: "ingress-proxy-settings",
    schema: schemas.settings,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** By route ID, for each route with `basic-auth=`. */
  ingressLogin: {
    folder: "ingress-logins",
    schema: schemas.login,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** By route ID, for each route that would go on answering although its host name is revoked. */
  ingressRevocation: {
    folder: "ingress-revocations",
    schema: schemas.revocation,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** By project: the protected routes that its latest deployment adds, removes or moves to another service. */
  ingressHold: {
    folder: "ingress-holds",
    schema: schemas.hold,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** By unit or template, for each that protects a route. It is read only if the unit's record cannot be. */
  ingressClaims: {
    folder: "ingress-claims",
    schema: schemas.claims,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** By unit or template, for each that the restore of a cluster has unloaded: see closures.ts. */
  ingressClosure: {
    folder: "ingress-closures",
    schema: schemas.closure,
    writer: "manager",
    followers: "managers",
  },
  /** Two records, each created on first use: `ca` and `account`. */
  ingressSigner: {
    folder: "ingress-signers",
    schema: schemas.signer,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** By host name. */
  ingressCertificate: {
    folder: "ingress-certificates",
    schema: schemas.certificate,
    writer: "manager",
    followers: proxyFollowers,
  },
  /** By machine ID, under its lease, while Caddy runs there. */
  ingressProxy: {
    folder: "ingress-proxies",
    schema: schemas.proxy,
    writer: "machine",
    followers: "machine",
  },
} as const;

declare module "../../state/records.js" {
  interface Kinds extends KindsOf<typeof INGRESS_KINDS> {}
}
