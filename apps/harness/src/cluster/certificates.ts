import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";

const run = promisify(execFile);

/** The PEM files of a CA and of the certificates that it signed. */
export interface Certificates {
  readonly ca: string;
  /** For members, on loopback unless `serverIp` is given. */
  readonly server: CertificateFiles;
  /** Returns a client's files by common name, which is also its organizational unit. */
  client(commonName: string): CertificateFiles;
}

export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/**
 * Uses openssl to create a CA in `directory`, a server certificate, and one certificate per client.
 */
export async function makeCertificates(
  directory: string,
  clients: readonly string[],
  serverIp = "127.0.0.1",
): Promise<Certificates> {
  const filesOf = (name: string): CertificateFiles => ({
    cert: join(directory, `${name}.crt`),
    key: join(directory, `${name}.key`),
  });
  const ca = filesOf("ca");
  await openssl([...request(ca), "-x509", "-days", "2", "-subj", "/CN=harness", "-out", ca.cert]);
  const signed = async (name: string, extensions: string): Promise<void> => {
    const { cert, key } = filesOf(name);
    const [csr, ext] = [join(directory, `${name}.csr`), join(directory, `${name}.ext`)];
    await writeFile(ext, extensions);
    await openssl([...request({ cert, key }), "-subj", `/OU=${name}/CN=${name}`, "-out", csr]);
    const by = ["-CA", ca.cert, "-CAkey", ca.key, "-CAcreateserial", "-days", "2"];
    await openssl(["x509", "-req", "-in", csr, ...by, "-extfile", ext, "-out", cert]);
  };
  // Members are each other's clients too.
  const both = "extendedKeyUsage=serverAuth,clientAuth\n";
  await signed("server", `subjectAltName=IP:${serverIp},DNS:localhost\n${both}`);
  for (const client of clients) await signed(client, "extendedKeyUsage=clientAuth\n");
  return { ca: ca.cert, server: filesOf("server"), client: filesOf };
}

function request({ key }: CertificateFiles): readonly string[] {
  const curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"];
  return ["req", ...curve, "-nodes", "-keyout", key];
}

async function openssl(args: readonly string[]): Promise<void> {
  await run("/usr/bin/openssl", args);
}
