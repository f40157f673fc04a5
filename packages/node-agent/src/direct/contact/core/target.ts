/** What an operator typed as the address of an engine, and the URL that it stands for. */
import { listed } from "@coterie/election/rules"

import type { EngineAddress } from "../../../engines/EngineAddress.ts"
import type { EngineKind } from "../../../engines/EngineKind.ts"

/** A kind of engine that can be found at an address. */
export interface FindableKind extends EngineKind {
  readonly name: string
  readonly title: string
  readonly address: EngineAddress
}

/** The kinds that have an `address`. */
export const findableKinds = (kinds: Readonly<Record<string, EngineKind>>): ReadonlyArray<FindableKind> =>
  Object.entries(kinds).flatMap(([name, kind]) =>
    kind.address === undefined ? [] : [{ ...kind, name, title: kind.title ?? name, address: kind.address }]
  )

/** The end of the message about a server that was not found. It is empty if every kind has an `address`. */
export const unfindable = (kinds: Readonly<Record<string, EngineKind>>): string => {
  const names = Object.keys(kinds).filter((name) => kinds[name]?.address === undefined)
  return names.length === 0 ? "" : `; to find ${listed(names, "or")}, its defineEngine needs an address`
}

/** What a scheme says about the server. */
interface Scheme {
  readonly kinds: ReadonlyArray<FindableKind>
  readonly isSecure: boolean
  readonly port: number
}

const schemesOf = (kinds: ReadonlyArray<FindableKind>): ReadonlyMap<string, Scheme> => {
  const schemes = new Map<string, Scheme>()
  for (const kind of kinds)
    for (const [name, scheme] of Object.entries(kind.address.schemes)) {
      const known = schemes.get(name) ?? { ...scheme, kinds: [] }
      schemes.set(name, { ...known, kinds: [...known.kinds, kind] })
    }
  return schemes
}

/** Such as "rqlite, etcd, Valkey or Redis". */
export const anyOf = (kinds: ReadonlyArray<FindableKind>): string =>
  listed([...new Set(kinds.flatMap(({ title }) => title.split(" or ")))], "or")

/** The port at which most servers of this kind take clients. */
export const usualPort = ({ address }: EngineKind): number | undefined =>
  address?.usualPort ?? Object.values(address?.schemes ?? {})[0]?.port

/** Lists the usual ports, for messages about a wrong port. */
export const usualPorts = (kinds: ReadonlyArray<FindableKind>): string => {
  const ports = [...new Set(kinds.map((kind) => `${usualPort(kind)} for ${kind.title}`))]
  return `the usual ${ports.length === 1 ? "port is" : "ports are"} ${listed(ports)}`
}

/** An address, taken apart. */
export interface Target {
  readonly scheme: Scheme | undefined
  /** An IPv6 address has no brackets. Empty for a Unix socket. */
  readonly host: string
  /** 0 for a Unix socket. */
  readonly port: number
  /** host:port, or the path of a Unix socket. Messages may show only this part. */
  readonly address: string
  readonly username: string | undefined
  readonly password: string | undefined
}

/** Whether the address is a path. */
export const isSocket = ({ address }: Pick<Target, "address">): boolean => /^\.{0,2}\//.test(address)

/**
 * Splits a comma-separated list of addresses. A password may contain commas too, so the credentials end at the last @
 * before the next scheme.
 */
export const splitAddresses = (text: string): ReadonlyArray<string> =>
  fromPasted(text)
    .split(/,\s*(?=[a-z+]+:\/\/)/i)
    .flatMap((part) => {
      const [, name = "", login = "", hosts = "", query = ""] = partsOf(part) ?? []
      return hosts
        .split(",")
        .filter((host, index) => index === 0 || host.trim() !== "")
        .map((host) => name + login + host.trim() + query)
    })

const unquoted = (text: string): string => text.trim().replace(/^(["'`])(.*)\1$/s, "$2")

/**
 * Extracts an address from the forms in which hosting providers print it: in quotes, in a line of an env file, in a
 * command for `redis-cli -u`, or as a .NET connection string.
 */
const fromPasted = (pasted: string): string => {
  const text = unquoted(unquoted(pasted).replace(/^(export )?[A-Z][A-Z\d_]*=(?=["']?[a-z+]+:\/\/)/, ""))
  const [, url] = /^(?:redis|valkey)-cli\s(?:.*\s)?(?:-u|--uri)\s+(\S+)/.exec(text) ?? []
  if (url !== undefined)
    return /\s--tls(\s|$)/.test(text) ? unquoted(url).replace(/^(redis|valkey):/, "$1s:") : unquoted(url)
  const [, hosts, settings] = /^([^@/=]+?:\d+),([a-z]+=.*)$/is.exec(text) ?? []
  return hosts === undefined || settings === undefined ? text : fromConnectionString(hosts, settings)
}

/** Takes settings such as `password=abc,ssl=True`. */
const fromConnectionString = (hosts: string, settings: string): string => {
  const valueOf = (name: string) => new RegExp(`(?:^|,)${name}=([^,]*)`, "i").exec(settings)?.[1] ?? ""
  const login = ["user", "password"].map((name) => encodeURIComponent(valueOf(name))).join(":")
  return `${/^true$/i.test(valueOf("ssl")) ? "rediss" : "redis"}://${login}@${hosts}`
}

/**
 * Splits an address into scheme, credentials, host with port, and query, each with its separator. The credentials end
 * at the last @ before a query with a password, so that no password needs escaping.
 */
const partsOf = (text: string) =>
  /^([a-z][a-z\d+.-]*:\/\/|unix:)?((?:(?![?&]password=).)*@)?([^?]*)(.*)$/is.exec(text.trim())

/** Returns the target or an error message. The message never quotes the text, which may contain a password. */
export const parseTarget = (text: string, kinds: ReadonlyArray<FindableKind>): Target | string => {
  const [, prefix = "", login = "", hostPort = "", search = ""] = partsOf(text) ?? []
  // A + in a password does not stand for a space.
  const query = new URLSearchParams(search.replaceAll("+", "%2B"))
  const parsed = parseScheme(prefix.toLowerCase(), query, kinds)
  if (typeof parsed === "string") return parsed
  const address = prefix.startsWith("unix") && !isSocket({ address: hostPort }) ? `./${hostPort}` : hostPort
  const found = isSocket({ address }) ? { host: "", port: 0, address } : parseHostPort(hostPort, parsed.port, kinds)
  return typeof found === "string" ? found : { scheme: parsed.scheme, ...found, ...parseLogin(login, query) }
}

const parseLogin = (login: string, query: URLSearchParams): Pick<Target, "password" | "username"> => {
  const [username, ...password] = login.slice(0, -1).split(":")
  return {
    username: unescaped(username) ?? query.get("username") ?? query.get("user") ?? undefined,
    password: unescaped(password.join(":")) ?? query.get("password") ?? undefined
  }
}

/** Also takes an engine's name, and variants such as redis+unix, nats+tls and redis-sentinel. */
const parseScheme = (
  prefix: string,
  query: URLSearchParams,
  kinds: ReadonlyArray<FindableKind>
): { readonly scheme: Scheme | undefined; readonly port: number | undefined } | string => {
  const [name = "", ...variants] = prefix.split(/[+:/-]/)
  const schemes = schemesOf(kinds)
  const known = schemes.get(prefix.replace("://", "")) ?? schemes.get(name)
  const named = kinds.find((kind) => kind.name === name)
  if (known === undefined && named === undefined && !["", "tcp", "unix"].includes(name))
    return `the URL must begin with one of ${[...schemes.keys()].join(", ")}; or give only HOST:PORT`
  const demandsTls = ["tls", "ssl"].some(
    (word) => variants.includes(word) || /^(true|yes|1)$/i.test(query.get(word) ?? "")
  )
  return {
    scheme: demandsTls ? { kinds, port: 0, ...known, isSecure: true } : known,
    port: known?.port ?? (named && usualPort(named))
  }
}

const parseHostPort = (
  hostPort: string,
  defaultPort: number | undefined,
  kinds: ReadonlyArray<FindableKind>
): Pick<Target, "address" | "host" | "port"> | string => {
  const url = URL.parse(`tcp://${hostPort}`)
  if (url === null || !isDialable(url))
    return "expected the address of one node, such as 10.0.0.1:4001, [fd00::1]:2379 or nats://10.0.0.1:4222"
  // A database's number makes no difference to a server's health.
  if (!/^[/\d]*$/.test(url.pathname)) return "the address must end after the port"
  const port = url.port === "" ? defaultPort : Number(url.port)
  return port === undefined
    ? `the address needs a port; ${usualPorts(kinds)}`
    : { host: url.hostname.replace(/^\[|\]$/g, ""), port, address: `${url.hostname}:${port}` }
}

const isDialable = ({ host, hostname, port }: URL): boolean =>
  hostname !== "" && port !== "0" && URL.canParse(`http://${host}`)

const unescaped = (text: string | undefined): string | undefined => {
  if (text === undefined || text === "") return undefined
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** The URL of a server of this kind at this address, as `backend.url` takes it. */
export const urlOf = (kind: FindableKind, isSecure: boolean, address: string): string => {
  const schemes = Object.entries(kind.address.schemes)
  const [name] = schemes.find(([, scheme]) => scheme.isSecure === isSecure) ?? schemes[0] ?? []
  return `${name}://${address}`
}
