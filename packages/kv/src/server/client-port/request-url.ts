/**
 * Where a request goes; the host means nothing. For whatever a client writes there is one: "//" by itself, which
 * a link would take for a host, is a path here.
 */
export function requestUrl({ url = "" }: { readonly url?: string | undefined }): URL {
  return URL.canParse(url) ? new URL(url) : new URL(`http://store/${url.replace(/^\//, "")}`);
}
