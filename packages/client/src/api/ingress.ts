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
}

/** Caddy on one machine. */
export interface IngressProxy {
  /** The machine's ID. */
  readonly machine: string;
  /** Listen addresses, `[IP]:PORT`. */
  readonly http: string;
  readonly https: string;
  /** The reason why Caddy does not have the current configuration. */
  readonly error?: string;
  /** The code of `error`, such as `ingress-port-taken`. Absent on older nodes. */
  readonly errorCode?: string;
}

/** The state of the cluster's ingress. */
export interface IngressInfo {
  /** By host, longest path first. */
  readonly routes: readonly IngressRoute[];
  readonly proxies: readonly IngressProxy[];
  readonly acme: AcmeSettings;
  /** The root certificate (PEM) of the ingress CA. Absent until a host name has needed it. */
  readonly internalCa?: string;
}

/** How a floating address reaches its holder. */
export interface IngressAddressSettings {
  /** The network interface. By default, the one whose subnet contains the address. */
  readonly interface?: string;
  /** A shell command that each new holder runs as root, until it succeeds. Every reader sees it. */
  readonly command?: string;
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
  /** Replaces the ACME settings. Failed orders are retried at once. */
  "PUT /flotilla/v1/ingress/acme": { role: "admin"; takes: AcmeSettings; gives: null };
  /** Lists the floating addresses with their holders. */
  "GET /flotilla/v1/ingress/addresses": { role: "read"; gives: IngressAddress[] };
  /** Adds a floating address, or replaces its settings. It does not wait for a holder. */
  "PUT /flotilla/v1/ingress/addresses/:address": {
    role: "admin";
    takes: IngressAddressSettings;
    gives: null;
  };
  /** Removes a floating address. Its holder releases it. */
  "DELETE /flotilla/v1/ingress/addresses/:address": { role: "admin"; gives: null };
}
