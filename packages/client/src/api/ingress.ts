/** The global unit that runs Caddy. It exists while some unit declares `Ingress=`. */
export const INGRESS_UNIT = "flotilla-ingress.service";

/** How the cluster orders certificates. Without a `directory` it contacts no ACME server. */
export interface AcmeSettings {
  /** The HTTPS URL of the ACME directory. Setting it accepts the CA's terms of service. */
  readonly directory?: string;
  /** The contact address of the ACME account. */
  readonly email?: string;
  /** PEM certificates that verify the directory's own TLS certificate, instead of the public roots. */
  readonly ca?: string;
  /** External account binding. */
  readonly eab?: AcmeBinding | null;
  /** The DNS-01 challenge. */
  readonly dns?: AcmeDnsSettings | null;
}

/**
 * A change of the {@link AcmeSettings}. A field that is left out keeps its value, also in `eab` and `dns`, and
 * null removes it. Another `directory` has neither the earlier `ca` nor `eab`. `{}` removes all settings.
 */
export interface PutAcmeSettings {
  readonly directory?: string;
  readonly email?: string | null;
  readonly ca?: string | null;
  readonly eab?: Partial<AcmeBinding> | null;
  readonly dns?: AcmeDnsChange | null;
}

/** A change of the {@link AcmeDnsSettings}. The first needs `provider`. */
export interface AcmeDnsChange extends Partial<Omit<AcmeDnsSettings, "credentials">> {
  readonly credentials?: string | null;
}

/** The credentials with which a CA ties the ACME account to a customer. */
export interface AcmeBinding {
  readonly keyId: string;
  /** The name of the secret with the HMAC key, in base64url. */
  readonly secret: string;
}

/** How lego publishes the records of the DNS-01 challenge. */
export interface AcmeDnsSettings {
  /** lego's code for the DNS provider, such as `rfc2136`. */
  readonly provider: string;
  /** The name of the secret with the provider's variables, as `NAME=VALUE` lines. */
  readonly credentials?: string;
  /** Only these domains and the names below them use DNS-01. By default, all names do. */
  readonly domains?: readonly string[];
  /** `HOST[:PORT]`. By default, those of the leading manager. */
  readonly resolvers?: readonly string[];
  /** If false, lego does not wait until the zone's name servers have the record. */
  readonly propagationCheck?: boolean;
}

/** The settings of all proxies. */
export interface IngressSettings {
  /** The address ranges of the proxies that may report a client's address. */
  readonly trustedProxies?: readonly string[];
  /** Trusted proxies may start a connection with a PROXY header. It needs Caddy 2.8. */
  readonly proxyProtocol?: boolean;
  /** True by default. The request metrics come from the log. */
  readonly accessLog?: boolean;
}

/** An entry of the access log. */
export interface IngressRequest {
  /** The end of the response, in milliseconds since the epoch. */
  readonly time: number;
  /** The ID of the machine whose proxy answered. */
  readonly machine: string;
  /** The client's IP address. */
  readonly client: string;
  /** The user who passed `basic-auth`. */
  readonly user?: string;
  readonly method: string;
  readonly host: string;
  /** Without the query. */
  readonly path: string;
  readonly status: number;
  /** The size of the response's body. */
  readonly bytes: number;
  readonly durationMs: number;
}

/** Selects entries of the access log. */
export interface IngressLogQuery {
  /** A host name, or `*.DOMAIN`. */
  readonly host?: string;
  /** The number of most recent entries, at most 10,000. Default: 100. */
  readonly lines?: number;
  /** The cursor of an earlier answer. Only later entries are returned. */
  readonly cursor?: string;
}

/** Entries of the access logs of all machines. */
export interface IngressLog {
  /** Oldest first. */
  readonly requests: readonly IngressRequest[];
  readonly cursor: string;
  /** One message for each machine whose entries are missing. */
  readonly errors: readonly string[];
}

/** One instance behind a route. */
export interface IngressBackend {
  readonly unit: string;
  /** The machine's ID. */
  readonly machine: string;
  /** `IP:PORT`. Absent if a container has no address. */
  readonly address?: string;
  /** Only healthy backends get requests. */
  readonly healthy: boolean;
}

/** The certificate of a host name. */
export interface IngressCertificate {
  /**
   * `pending`: the first one is not issued yet. `failing`: the last attempt to get one failed; an
   * earlier one or one from the ingress CA may be in use.
   */
  readonly state: "pending" | "valid" | "failing" | "expired";
  /** The source of the certificate in use. */
  readonly source?: "acme" | "internal" | "secret";
  /** Milliseconds since the epoch. */
  readonly expiresAt?: number;
  readonly error?: string;
  /** The time of the next attempt after an error, in milliseconds since the epoch. */
  readonly retryAt?: number;
  /** The name is public, but gets its certificate from the ingress CA, because no ACME directory is set. */
  readonly needsAcme?: boolean;
}

/** A host name and path prefix, and the instances that serve it. */
export interface IngressRoute {
  readonly host: string;
  readonly path: string;
  /** The templates, or units without a template, that declare it. */
  readonly owners: readonly string[];
  readonly backends: readonly IngressBackend[];
  /** Absent for plain HTTP. */
  readonly certificate?: IngressCertificate;
  /** The URL to which it redirects. It then has no backends. */
  readonly redirect?: string;
  /** Its protecting options: `allow`, `basic-auth` and `forward-auth`. */
  readonly protection?: readonly string[];
  /** The secret of `basic-auth`, and whether `closed` already reflects its current value. */
  readonly users?: { readonly secret: string; readonly checked: boolean };
  /** The reason why it refuses all requests. */
  readonly closed?: string;
}

/** Caddy on one machine. */
export interface IngressProxy {
  /** The machine's ID. */
  readonly machine: string;
  /** Listen addresses, `[IP]:PORT`. */
  readonly http: string;
  readonly https: string;
  /** Caddy has yet to load a new or changed route, or a first certificate. */
  readonly loading?: boolean;
  /** The reason why Caddy does not have the current configuration. */
  readonly error?: string;
  /** The code of `error`, such as `ingress-port-taken`. */
  readonly errorCode?: string;
}

/** The state of the cluster's ingress. */
export interface IngressInfo {
  /** By host, longest path first. */
  readonly routes: readonly IngressRoute[];
  readonly proxies: readonly IngressProxy[];
  readonly acme: AcmeSettings;
  /** Absent for a caller that is limited to a project. */
  readonly settings?: IngressSettings;
  /** The root certificate (PEM) of the ingress CA. Absent until a host name has needed it. */
  readonly internalCa?: string;
}

/** How a floating address reaches its holder. */
export interface IngressAddressSettings {
  /** The network interface. By default, the one whose subnet contains the address. */
  readonly interface?: string;
  /** A shell command that each new holder runs as root, until it succeeds. The role `read` gets `[hidden]`. */
  readonly command?: string;
}

/** A change of the {@link IngressAddressSettings}. A field that is left out keeps its value, and null removes it. */
export interface PutIngressAddress {
  readonly interface?: string | null;
  readonly command?: string | null;
}

/** An ingress machine, as a possible holder of a floating address. */
export interface IngressAddressCandidate {
  /** The machine's ID. */
  readonly machine: string;
  readonly ready: boolean;
  /** The reason why it is not ready. */
  readonly reason?: string;
}

/** An address that moves to a healthy ingress machine. */
export interface IngressAddress extends IngressAddressSettings {
  /** An IPv4 address, or a DNS name that the command updates. */
  readonly address: string;
  /** `pending` and `failing`: a machine holds it, but the command has not succeeded there yet. */
  readonly state: "unheld" | "pending" | "failing" | "held";
  /** The holder's machine ID. */
  readonly holder?: string;
  /** The reason why the command's last run failed. */
  readonly error?: string;
  readonly candidates: readonly IngressAddressCandidate[];
}

/** Routes for ingress. */
export interface IngressRoutes {
  /** Lists the host names with their backends and certificates, and the machines that serve them. */
  "GET /flotilla/v1/ingress": { role: "read"; gives: IngressInfo };
  /** Changes the ACME settings. Failed orders are retried at once. */
  "PUT /flotilla/v1/ingress/acme": { role: "admin"; takes: PutAcmeSettings; gives: null };
  /** Changes the settings of all proxies. Those that are left out keep their values. */
  "PUT /flotilla/v1/ingress/settings": { role: "admin"; takes: IngressSettings; gives: null };
  /** Reads the access logs. A caller that is limited to a project sees the requests for its routes. */
  "GET /flotilla/v1/ingress/logs": { role: "read"; query: IngressLogQuery; gives: IngressLog };
  /** Lists the floating addresses with their holders. */
  "GET /flotilla/v1/ingress/addresses": { role: "read"; gives: IngressAddress[] };
  /** Adds a floating address, or changes its settings. It does not wait for a holder. */
  "PUT /flotilla/v1/ingress/addresses/:address": {
    role: "admin";
    takes: PutIngressAddress;
    gives: null;
  };
  /** Removes a floating address. Its holder releases it. */
  "DELETE /flotilla/v1/ingress/addresses/:address": { role: "admin"; gives: null };
}
