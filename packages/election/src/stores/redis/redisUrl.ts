/** Reads the URL of a store in Redis or Valkey. Its messages never show the URL, which may hold a password. */
import { type ConnectionOptions, createSecureContext } from "node:tls"

import { OptionInvalid } from "@coterie/membership/internal/options"

import { readTlsParameters, tlsParameters } from "../tlsParameters.ts"

/** The user and the password. */
export interface RedisLogin {
  readonly username?: string
  readonly password?: string
  readonly db?: number
}

/** What a URL says. */
export interface RedisPlace {
  /** `host:port` of the server, of nodes of its Cluster, or of its Sentinels. */
  readonly addresses: ReadonlyArray<string>
  readonly login: RedisLogin
  readonly tls: ConnectionOptions | undefined
  /** The primary's name at the Sentinels, and their credentials. */
  readonly sentinel: { readonly name: string; readonly login: RedisLogin } | undefined
  readonly prefix: string
  /** The IP version to which host names are resolved: 4, 6, or 0 for both. */
  readonly family: number
}

const sentinelParameters = ["sentinelUsername", "sentinelPassword"]
const parameters = ["sentinel", ...sentinelParameters, ...tlsParameters, "prefix", "family"]

const shape = /^(?:redis|valkey)(s?):\/\/(?:([^:/?#]*)(?::([^/?#]*))?@)?([^@/?#]+)(?:\/(\d*))?(?:\?([^#]*))?$/

const wrong = (problem: string) => new OptionInvalid({ of: "store/redis", option: "url", detail: `url ${problem}` })

const malformed = () =>
  wrong(
    "must look like redis://user:password@host:6379/0, with characters such as / ? # % in the password percent-encoded"
  )

/** Throws `OptionInvalid` if no server could ever be reached with the URL. */
export const readRedisUrl = (url: string): RedisPlace => {
  const [, secure, username, password, hosts, db = "", search = ""] = shape.exec(url.trim()) ?? []
  if (hosts === undefined) throw malformed()
  const query = readQuery(search, secure === "s")
  const name = query.get("sentinel")
  const login = loginOf(query.get("sentinelUsername"), query.get("sentinelPassword"))
  return {
    addresses: [...new Set(hosts.split(",").map((host) => withPort(host, name === undefined ? 6379 : 26_379)))],
    login: { ...loginOf(decode(username), decode(password)), db: Number(db) },
    tls: secure === "s" ? readTls(query) : undefined,
    sentinel: name === undefined ? undefined : { name, login },
    prefix: query.get("prefix") ?? "{coterie}:",
    family: readFamily(query.get("family"))
  }
}

const readQuery = (search: string, isSecure: boolean): ReadonlyMap<string, string> => {
  const query = new Map(new URLSearchParams(search.replaceAll("+", "%2B")))
  for (const key of query.keys()) {
    if (!parameters.includes(key)) throw wrong(`has an unknown parameter; it may have ${parameters.join(", ")}`)
    if (tlsParameters.includes(key) && !isSecure) throw wrong(`has ${key}, so it must begin with rediss://`)
    if (sentinelParameters.includes(key) && !query.has("sentinel"))
      throw wrong(`has ${key}, so it needs sentinel=NAME too`)
  }
  return query
}

const readFamily = (family = "0"): number => {
  if (!["0", "4", "6"].includes(family)) throw wrong("must have a family of 4, 6, or 0 for both")
  return Number(family)
}

const decode = (text = ""): string => {
  try {
    return decodeURIComponent(text)
  } catch {
    throw malformed()
  }
}

const loginOf = (username = "", password = ""): RedisLogin => ({
  ...(username === "" ? {} : { username }),
  ...(password === "" ? {} : { password })
})

/** IPv6 addresses lose their brackets, as in the servers' own answers. */
const withPort = (address: string, portDefault: number): string => {
  const [, name, ip = name, port = portDefault] = /^(?:([\w.-]+)|\[([\da-f:.]+)\])(?::(\d+))?$/i.exec(address) ?? []
  if (ip === undefined) throw malformed()
  if (Number(port) < 1 || Number(port) > 65_535) throw wrong("must have a port from 1 to 65535")
  return `${ip}:${port}`
}

const readTls = (query: ReadonlyMap<string, string>): ConnectionOptions => {
  const { rejectUnauthorized, servername, ...files } = readTlsParameters(query, wrong)
  return {
    secureContext: createSecureContext(files),
    rejectUnauthorized,
    ...(servername === undefined ? {} : { servername })
  }
}
