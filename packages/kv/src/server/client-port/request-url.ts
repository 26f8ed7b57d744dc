/**
 * Parses a request target without throwing. The host of the result is meaningless. A leading "//",
 * which a relative URL would treat as a host, is part of the path here.
 */
export function requestUrl({ url = "" }: { readonly url?: string | undefined }): URL {
  return URL.canParse(url) ? new URL(url) : new URL(`http://store/${url.replace(/^\//, "")}`);
}
