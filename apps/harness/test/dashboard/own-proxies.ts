// The proxies that owners of a home server have, each set up only with what `dashboard expose --via` prints.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync } from "node:fs";
import { newestPath } from "../../../../scripts/tested-programs.mjs";
import { TRAEFIK } from "../docker-api/clients.js";

export const HOST = "flotilla.test";

/** The output of `expose`, and the directory that has tls.crt and tls.key. */
interface Site {
  readonly printed: string;
  readonly directory: string;
}

export const upstreamIn = (printed: string) => /^ +Upstream: +(\S+)$/m.exec(printed)[1];

/** Each listens on port 443, and reads the file `config` in /conf. */
export const PROXIES = {
  traefik: {
    program: TRAEFIK,
    config: "traefik.yaml",
    command:
      "traefik --entrypoints.websecure.address=:443 --providers.file.filename=/conf/traefik.yaml " +
      "--global.checknewversion=false --global.sendanonymoususage=false",
    configure: ({ printed, directory }: Site) =>
      JSON.stringify({
        http: {
          routers: { flotilla: { rule: `Host(\`${HOST}\`)`, service: "flotilla", tls: {} } },
          services: { flotilla: { loadBalancer: { servers: [{ url: upstreamIn(printed) }] } } },
        },
        tls: {
          certificates: [{ certFile: `${directory}/tls.crt`, keyFile: `${directory}/tls.key` }],
        },
      }),
  },
  caddy: {
    program: newestPath("caddy"),
    config: "Caddyfile",
    command: "caddy run --config /conf/Caddyfile",
    configure({ printed, directory }: Site) {
      const [, ca] = /the CA is in (\S+)/.exec(printed) ?? [];
      const transport = ca ? ` {\ntransport http {\ntls_trust_pool file ${ca}\n}\n}` : "";
      return `{
        admin off
        auto_https off
      }
      https://${HOST} {
        tls ${directory}/tls.crt ${directory}/tls.key
        reverse_proxy ${upstreamIn(printed)}${transport}
      }`;
    },
  },
  nginx: {
    program: "/usr/sbin/nginx",
    config: "nginx.conf",
    command:
      "sh -c 'echo root:x:0:0::/: >/etc/passwd; echo root:x:0: >/etc/group; " +
      "mkdir -p /var/lib/nginx; exec nginx -e stderr -c /conf/nginx.conf'",
    // Nginx Proxy Manager sets this Host header, which lacks the port.
    configure: ({ printed, directory }: Site) => `
      daemon off; user root; pid /nginx.pid; events {}
      http {
        access_log off;
        server {
          listen 443 ssl;
          ssl_certificate ${directory}/tls.crt;
          ssl_certificate_key ${directory}/tls.key;
          location / {
            proxy_set_header Host $host;
            ${printed.match(/^ +proxy_.*;$/gm).join("\n")}
          }
        }
      }`,
  },
};

export const hasProxies = Object.values(PROXIES).every(({ program }) => existsSync(program));
if (!hasProxies) console.warn("skipped: needs Traefik, the newest Caddy and nginx");

/** Creates a directory with a self-signed certificate for {@link HOST}. */
export function makeCertificate(directory: string): void {
  mkdirSync(directory, { recursive: true });
  const request =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.crt " +
    `-subj /CN=${HOST} -addext subjectAltName=DNS:${HOST}`;
  execFileSync("openssl", request.split(" "), { cwd: directory, stdio: "pipe" });
}
