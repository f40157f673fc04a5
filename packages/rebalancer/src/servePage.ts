/** Serves a web page of Coterie at `/ui`: the agent's, and the view of shards on the `ops` port of `runShards`. */
import { createHash } from "node:crypto"
import { promisify } from "node:util"
import { gzip } from "node:zlib"

/** The built files of a web UI. */
export interface BuiltPage {
  readonly script: string
  readonly style: string
}

/** An answer that any HTTP server can send. */
export interface PageAnswer {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
}

/** The paths that `servePage` answers. */
export const pagePaths = ["/", "/ui", "/ui/", "/ui/page.js", "/ui/page.css", "/ui/icon.svg"] as const

/** One of `pagePaths`. */
export type PagePath = (typeof pagePaths)[number]

type RequestHeaders = Readonly<Record<string, string | ReadonlyArray<string> | undefined>>

/**
 * Returns the handler for a GET of one of `pagePaths`. It calls `load` when a browser requests the script or the style
 * sheet.
 */
export const servePage =
  (load: () => Promise<BuiltPage>) =>
  async (path: PagePath, headers: RequestHeaders): Promise<PageAnswer> => {
    switch (path) {
      case "/":
        return redirect("ui")
      case "/ui/":
        return redirect("../ui")
      case "/ui":
        return file("text/html", html, headers)
      case "/ui/page.js":
        return file("text/javascript", (await load()).script, headers)
      case "/ui/page.css":
        return file("text/css", (await load()).style, headers)
      case "/ui/icon.svg":
        return file("image/svg+xml", icon, headers)
    }
  }

const redirect = (location: string): PageAnswer => ({
  status: 302,
  headers: { location },
  body: new Uint8Array()
})

const file = async (type: string, text: string, asked: RequestHeaders): Promise<PageAnswer> => {
  const etag = `W/"${createHash("sha256").update(text).digest("base64url").slice(0, 22)}"`
  const headers = { ...everyFile, "content-type": `${type}; charset=utf-8`, etag }
  if (asked["if-none-match"] === etag) return { status: 304, headers, body: new Uint8Array() }
  return /\bgzip\b/.test(String(asked["accept-encoding"]))
    ? { status: 200, headers: { ...headers, "content-encoding": "gzip" }, body: await promisify(gzip)(text) }
    : { status: 200, headers, body: Buffer.from(text) }
}

const everyFile = {
  // The browser asks each time, so that it never runs the script of an earlier release.
  "cache-control": "no-cache",
  vary: "accept-encoding",
  "content-security-policy": "default-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  "x-content-type-options": "nosniff",
  "referrer-policy": "same-origin"
}

// Every address is relative, so that the page works behind a proxy that adds a prefix to the path.
const html = `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Coterie</title>
<link rel="icon" href="ui/icon.svg">
<link rel="stylesheet" href="ui/page.css">
<script type="module" src="ui/page.js"></script>
</head>
<body><p id="unstarted">The web UI has not started. It needs JavaScript and a current browser. The command coterie shows the same facts.</p></body>
</html>
`

const icon = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32">
<rect width="32" height="32" rx="8" fill="#2f62d9"/>
<path d="M16 10 9.5 21.5h13z" fill="none" stroke="#fff" stroke-opacity=".6" stroke-width="1.6"/>
<g fill="#fff"><circle cx="16" cy="10" r="4"/><circle cx="9.5" cy="21.5" r="2.8"/><circle cx="22.5" cy="21.5" r="2.8"/></g>
</svg>
`
