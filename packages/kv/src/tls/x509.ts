/** The certificate library. */
export type X509 = typeof import("@peculiar/x509");

/** Loads the library on first use. It is large, and only generated certificates and CRLs need it. */
export async function loadX509(): Promise<X509> {
  await import("reflect-metadata");
  return await import("@peculiar/x509");
}
